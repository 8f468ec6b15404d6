// Your own node. Edit it, then press Again in the last step of the lesson.
import { readFileSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import { json } from 'node:stream/consumers';

const port = Number(process.env.PORT);
const hello = JSON.stringify({ type: 'HANDSHAKE', data: [`http://localhost:${port}`] });
const pool = new Map();

function store(transaction) {
  const key = JSON.stringify(transaction);
  if (pool.has(key)) return;
  console.log('new:', key);
  pool.set(key, transaction);
  writeFileSync('transactions.json', JSON.stringify([...pool.values()]));
}

const server = createServer({ keepAliveTimeout: 0 }, async (request, response) => {
  const message = await json(request);
  if (message.type === 'TRANSACTION') store(message.data);
  response.end(message.type === 'HANDSHAKE' ? hello : '{"type":"SUCCESS","data":{}}');
});

// Listen, say hello to one peer, and fetch what happened before.
server.listen(port, 'localhost', async () => {
  const peer = JSON.parse(readFileSync('known-peers.json'))[0].replace('ws:', 'http:');
  await fetch(`${peer}/handshake`, { method: 'POST', body: hello, headers: { 'Content-Type': 'application/json' } });
  const earlier = await fetch(`${peer}/transactions`);
  (await earlier.json()).forEach(store);
});
