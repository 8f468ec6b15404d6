// Stands in for the package dotenv, which Debian lacks. As there, the environment wins over the file.
import fs from 'node:fs';

for (const [, name, value] of fs.readFileSync('.env', 'utf8').matchAll(/^(\w+)=(.*)$/gm)) process.env[name] ??= value;
