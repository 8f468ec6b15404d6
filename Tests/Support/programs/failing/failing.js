// Fails in the way that its argument names. A comment marks the line that the supervisor has to point to.
const ways = {
  module: () => require('ledger'), // module
  file: () => require('fs').readFileSync('chain.json'), // file
  library: () => JSON.parse(''), // library
  cause() {
    const cause = new RangeError('no such account'); // cause
    throw new Error('cannot pay', { cause });
  },
  peer: () => require('net').connect(process.env.PORT, '127.0.0.1'),
  text() { throw 'no such account'; }, // text
};
ways[process.argv[2]]();
