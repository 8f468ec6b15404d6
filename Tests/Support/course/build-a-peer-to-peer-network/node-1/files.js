import fs from 'node:fs';

export const load = (name) => JSON.parse(fs.readFileSync(name, 'utf8'));

// Writes in place, as the course does: a process that is killed here leaves an empty file.
export const save = (name, value) => fs.writeFileSync(name, JSON.stringify(value, null, 2));
