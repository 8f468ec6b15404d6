import fs from 'node:fs';

const clones = fs.readdirSync('.').filter((name) => name.startsWith('node-') && Number(name.slice(5)) > 1);
for (const clone of clones) fs.rmSync(clone, { recursive: true });
