// Signs payments and sends them to a node. Shows the node's latest payments, and the indexer's balances.

const PAYMENTS_SHOWN = 10;

const element = (/** @type {string} */ selector) => /** @type {HTMLElement} */ (document.querySelector(selector));
const hex = (/** @type {ArrayBuffer} */ bytes) =>
  Array.from(new Uint8Array(bytes), (byte) => byte.toString(16).padStart(2, "0")).join("");
const label = (/** @type {string} */ account) => (account === element("#account").textContent ? "you" : account.slice(0, 8));

/** Sets the text of an element. Other people have written some of it, so it must never be parsed as HTML. */
function show(/** @type {string} */ selector, /** @type {string} */ text) {
  element(selector).textContent = text;
}

function row(/** @type {(string | number)[]} */ ...cells) {
  const result = document.createElement("tr");
  for (const cell of cells) result.insertCell().textContent = String(cell);
  return result;
}

/** Returns this browser's account and private key, and creates them on the first visit. */
async function loadWallet() {
  if (!localStorage.wallet) {
    const pair = /** @type {CryptoKeyPair} */ (await crypto.subtle.generateKey("Ed25519", true, ["sign", "verify"]));
    const account = hex(await crypto.subtle.exportKey("raw", pair.publicKey));
    localStorage.wallet = JSON.stringify({ account, key: await crypto.subtle.exportKey("jwk", pair.privateKey) });
  }
  const { account, key } = JSON.parse(localStorage.wallet);
  return { account, key: await crypto.subtle.importKey("jwk", key, "Ed25519", false, ["sign"]) };
}

/** Returns the payment that the form describes. The signed text is the same as in validate.py. */
async function sign(/** @type {FormData} */ form) {
  const { account: from, key } = await loadWallet();
  const to = form.get("to");
  const amount = Number(form.get("amount"));
  const memo = form.get("memo");
  const nonce = hex(crypto.getRandomValues(new Uint8Array(16)).buffer);
  const text = `ledger:${from}:${to}:${amount}:${nonce}:${memo}`;
  const signature = hex(await crypto.subtle.sign("Ed25519", key, new TextEncoder().encode(text)));
  return { from, to, amount, memo, nonce, signature };
}

async function pay(/** @type {string} */ node, /** @type {FormData} */ form) {
  show("#answer", "Sending…");
  const payment = await sign(form);
  if (form.has("forge")) payment.amount += 1;
  try {
    const body = JSON.stringify({ type: "TRANSACTION", data: payment });
    const answer = await (await fetch(`${node}/broadcast`, { method: "POST", body })).json();
    show("#answer", answer.type === "SUCCESS" ? "Paid." : `Not paid: ${answer.data.info}`);
  } catch {
    show("#answer", "The node did not answer. Check the latest payments before you pay again.");
  }
}

function followPayments(/** @type {string} */ node) {
  const payments = element("#payments");
  const feed = new EventSource(`${node}/feed?last=${PAYMENTS_SHOWN}`);
  feed.addEventListener("message", (event) => {
    const { from, to, memo, amount } = JSON.parse(event.data).data;
    payments.prepend(row(label(from), label(to), memo, amount));
    payments.children[PAYMENTS_SHOWN]?.remove();
  });
  feed.addEventListener("caught_up", () => show("#status", "Up to date"));
  feed.addEventListener("reset", () => payments.replaceChildren());
  feed.addEventListener("error", () => show("#status", "Not connected"));
}

/** Polls, because the indexer may apply a payment later than this page receives it. */
function followBalances() {
  let shown = "";
  async function refresh() {
    try {
      const text = await (await fetch("/balances")).text();
      if (text === shown) return;
      const balances = Object.entries(JSON.parse(text));
      element("#balances").replaceChildren(...balances.map(([account, balance]) => row(label(account), balance)));
      element("#accounts").replaceChildren(...balances.map(([account]) => new Option(account)));
      shown = text;
    } catch (error) {
      console.warn("Cannot read the balances; trying again.", error);
    } finally {
      setTimeout(refresh, 500);
    }
  }
  refresh();
}

async function start() {
  show("#account", (await loadWallet()).account);
  const node = await (await fetch("/node")).json();
  followPayments(node);
  followBalances();
  const form = document.forms[0];
  form.addEventListener("submit", (event) => {
    event.preventDefault();
    pay(node, new FormData(form));
  });
  element("button").removeAttribute("disabled");
}

start().catch((error) => show("#status", String(error)));
