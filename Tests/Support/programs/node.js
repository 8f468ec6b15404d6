'use strict';
// A node that talks in JSON over WebSocket and logs what happens on its links; README.md describes both.

const fs = require('node:fs');
const { WebSocket, WebSocketServer } = require('ws');

const ownPort = Number(process.env.PORT);
const links = new Map(); // port → the open connection that we dialled
let passedAt = 0;

function dial(port) {
  const link = new WebSocket(`ws://localhost:${port}`, { handshakeTimeout: 1000 });
  link.on('open', () => {
    link.send(JSON.stringify({ type: 'HELLO', data: process.env.NAME }));
    links.set(port, link);
    console.log('linked', port);
  });
  link.on('message', (text) => receive(text, link, port));
  link.on('error', (error) => {
    if (!links.has(port)) console.log('failed', port, error.code ?? 'ETIMEDOUT');
  });
  link.on('close', () => {
    if (links.delete(port)) console.log('closed', port);
    setTimeout(dial, 100, port);
  });
}

function receive(text, connection, port) {
  const { type, data } = JSON.parse(text);
  if (type === 'PASS') {
    passedAt = performance.now();
    links.forEach((link) => link.send(JSON.stringify(data)));
  } else if (type === 'PING') {
    connection.send(JSON.stringify({ type: 'PONG', data }));
  } else if (type === 'PONG') {
    console.log('pong', port, Math.floor(performance.now() - passedAt));
  } else {
    console.log('received', type, JSON.stringify(data));
  }
}

const server = new WebSocketServer({ host: 'localhost', port: ownPort });
server.on('connection', (connection) => {
  connection.on('message', (text) => receive(text, connection));
  connection.on('error', () => {}); // 'close' follows, and the other end logs it
});
server.on('listening', () => {
  const ports = JSON.parse(fs.readFileSync('known-peers.json', 'utf8')).map((address) => Number(new URL(address).port));
  ports.filter((port) => port !== ownPort).forEach(dial);
});
