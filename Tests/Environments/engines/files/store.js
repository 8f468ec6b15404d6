// store.py in JavaScript, over TCP. It also writes to its home and runs a file of its folder, as npm does.

const { execFileSync } = require("node:child_process");
const fs = require("node:fs");
const net = require("node:net");
const os = require("node:os");

fs.writeFileSync(`${os.homedir()}/.store`, "");
fs.writeFileSync("tool", "#!/bin/sh\n", { mode: 0o755 });
execFileSync("./tool");
const values = new Set(fs.readFileSync("values", { encoding: "utf8", flag: "a+" }).split("\n"));

function store(value) {
  values.add(value);
  fs.appendFileSync("values", `${value}\n`);
}

function tell(peer, value) {
  const [host, port] = peer.split(":");
  net.connect(Number(port), host).on("error", console.error).resume().end(`${value}\n`);
}

function answer(connection) {
  connection.on("error", console.error).once("data", (line) => {
    const value = String(line).trim();
    if (!values.has(value)) {
      store(value);
      for (const peer of process.env.PEERS.split(",")) tell(peer, value);
    }
    connection.end(`${[...values].join(" ")}\n`);
  });
}

net.createServer(answer).listen(Number(process.env.PORT), "0.0.0.0");
process.once("SIGTERM", () => {
  setTimeout(() => {
    store("saved");
    process.exit();
  }, 1000);
});
