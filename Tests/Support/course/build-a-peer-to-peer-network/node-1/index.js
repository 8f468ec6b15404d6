// A learner's finished node: it does what the course asks for, with the bonus, and nothing beyond that.
import 'dotenv/config';
import WebSocket, { WebSocketServer } from 'ws';
import { load, save } from './files.js';

const me = `ws://localhost:${process.env.PORT}`;
const pool = load('transactions.json');
const dialled = new Set();
const linked = new Map();

function greet(socket) {
  const message = { type: 'HANDSHAKE', data: [...linked.keys(), me] };
  socket.send(JSON.stringify(message));
}

function dial(address) {
  if (address === me || dialled.has(address)) return;
  dialled.add(address);
  const socket = new WebSocket(address);
  socket.on('open', () => {
    linked.set(address, socket);
    greet(socket);
  });
  socket.on('error', () => console.log(`${address} is down`));
  socket.on('close', () => {
    dialled.delete(address);
    linked.delete(address);
  });
}

function store(transaction, text) {
  if (pool.some((known) => known.hash === transaction.hash)) return;
  pool.push(transaction);
  save('transactions.json', pool);
  linked.forEach((socket) => socket.send(text));
}

function receive(text) {
  const { type, data } = JSON.parse(text);
  if (type === 'HANDSHAKE') data.forEach(dial);
  if (type === 'TRANSACTION') store(data, text);
}

const server = new WebSocketServer({ port: process.env.PORT });
server.on('connection', (socket) => socket.on('message', (bytes) => receive(String(bytes))));
load('known-peers.json').forEach(dial);
