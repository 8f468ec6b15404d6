// A node that logs what it finds in the file `say`, as programs for Node do: with the time in ISO 8601.
const fs = require('fs');

setInterval(() => {
  if (!fs.existsSync('say')) return;
  const text = fs.readFileSync('say', 'utf8');
  fs.unlinkSync('say');
  console.log(`${new Date().toISOString()} ${text}`);
}, 5);
