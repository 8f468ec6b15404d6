'use strict';

// Recognises the next daemon of the same directory and port; see PagePass.swift. The pass stays in memory,
// because a page that somebody else serves at this port could read the tab's storage.
class Pass {
  constructor(grant) {
    [this.cluster, this.text] = grant.split(' ');
  }

  // Returns the ticket for whoever has the port. Throws unless that is our daemon.
  async check() {
    const challenge = crypto.randomUUID(), answer = await request('POST', '/proof', challenge);
    const [cluster, proof] = (await answer.text()).split(' ');
    if (answer.status >= 500) throw new Error(NO_ANSWER);
    if (proof !== await this.#sign(`proof ${cluster} ${challenge}`)) throw new Error(NO_KEY);
    return { ticket: await this.#sign(`ticket ${cluster}`), isNew: cluster !== this.cluster };
  }

  async #sign(message) {
    const bytes = (text) => new TextEncoder().encode(text);
    const key = await crypto.subtle.importKey('raw', bytes(this.text), { name: 'HMAC', hash: 'SHA-256' }, false, ['sign']);
    const code = new Uint8Array(await crypto.subtle.sign('HMAC', key, bytes(message)));
    return [...code].map((byte) => byte.toString(16).padStart(2, '0')).join('');
  }
}
