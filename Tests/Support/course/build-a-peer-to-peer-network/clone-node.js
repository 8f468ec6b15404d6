// Like the course's script, this copies hidden files too, fails on a folder, and leaves only PORT in the clone's .env.
import fs from 'node:fs';

const firstPort = Number(fs.readFileSync('node-1/.env', 'utf8').match(/^PORT=(\d+)/m)[1]);
let number = 2;
while (fs.existsSync(`node-${number}`)) number += 1;

fs.mkdirSync(`node-${number}`);
for (const name of fs.readdirSync('node-1')) fs.copyFileSync(`node-1/${name}`, `node-${number}/${name}`);
fs.writeFileSync(`node-${number}/.env`, `PORT=${firstPort + number - 1}`);
