import 'dotenv/config';
import { randomUUID } from 'node:crypto';
import { once } from 'node:events';
import WebSocket from 'ws';

const node = new WebSocket(`ws://localhost:${process.env.PORT}`);
await once(node, 'open');
node.send(JSON.stringify({ type: 'TRANSACTION', data: { to: process.env.MY_PUBLIC_KEY, hash: randomUUID() } }));
node.close();
