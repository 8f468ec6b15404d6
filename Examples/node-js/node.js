'use strict';
// A node of a gossip network: it links itself with every other node and passes each new transaction on.
// Messages are JSON over WebSocket: {"type":"HANDSHAKE","data":[addresses]} and {"type":"TRANSACTION","data":{…}}.

const fs = require('fs');
const WebSocket = require('ws');

const REDIAL_AFTER_MS = 500;

const port = Number(process.env.PORT);
// With `hosts: separate`, HOST is our address. Otherwise a shell may have put the name of the machine there.
const host = /^127\./.test(process.env.HOST) ? process.env.HOST : 'localhost';
const ownAddress = `ws://${host}:${port}`;
const links = new Map(); // address → the connection that we dialled
const callers = new Map(); // a connection that another node dialled → the address of that node
const pool = new Map(read('transactions.json').map((data) => [JSON.stringify(data), data]));

function read(file) {
  return JSON.parse(fs.readFileSync(file, 'utf8'));
}

/** Keeps a link to the node at `address`. */
function dial(address) {
  if (address === ownAddress || links.has(address)) return;
  const link = new WebSocket(address, { handshakeTimeout: 2000 });
  links.set(address, link);
  link.on('open', () => {
    console.log('linked with', address);
    send(link, 'HANDSHAKE', [...openLinks().keys(), ownAddress]);
    pool.forEach((data) => send(link, 'TRANSACTION', data)); // the other may have missed some
  });
  listen(link, receive);
  link.on('error', (error) => console.log(`no link with ${address}: ${error.code || error.message}`));
  link.on('close', () => {
    setTimeout(() => {
      links.delete(address);
      dial(address);
    }, REDIAL_AFTER_MS);
  });
}

function openLinks() {
  return new Map([...links].filter(([, link]) => link.readyState === WebSocket.OPEN));
}

/** The connections from nodes that we cannot dial, such as those behind a NAT. */
function waysBack() {
  const open = openLinks();
  return [...callers.keys()].filter((link) => !open.has(callers.get(link)));
}

function listen(link, handle) {
  link.on('message', (text) => {
    try {
      handle(JSON.parse(text));
    } catch (error) {
      console.log(`ignored ${text}: ${error.message}`);
    }
  });
}

function send(link, type, data) {
  link.send(JSON.stringify({ type, data }));
}

function receive({ type, data }) {
  if (type === 'HANDSHAKE') data.forEach(dial);
  if (type === 'TRANSACTION') store(data);
}

/** Saves a transaction and passes it on, unless we have it already. */
function store(data) {
  const key = JSON.stringify(data);
  if (pool.has(key)) return;
  pool.set(key, data);
  // Renaming replaces the file in one step, so that nobody reads half of it.
  fs.writeFileSync('transactions.new', JSON.stringify([...pool.values()]));
  fs.renameSync('transactions.new', 'transactions.json');
  waysBack().forEach((link) => send(link, 'TRANSACTION', data));
  openLinks().forEach((link) => send(link, 'TRANSACTION', data));
}

const server = new WebSocket.Server({ host: 'localhost', port });
server.on('listening', () => read('known-peers.json').forEach(dial));
server.on('connection', (connection) => {
  connection.on('error', (error) => console.log('lost a connection:', error.message));
  connection.on('close', () => callers.delete(connection));
  listen(connection, (message) => {
    receive(message);
    if (message.type !== 'HANDSHAKE' || callers.has(connection)) return;
    callers.set(connection, message.data.pop());
    if (waysBack().includes(connection)) pool.forEach((data) => send(connection, 'TRANSACTION', data));
  });
});
