'use strict';

const LONGEST_LABEL = 200;
const SEEN_CHARACTERS = 18;  // of a label, before a narrow list cuts it off

/**
 * Returns labels that differ where they can be seen. Of texts that begin alike, the common part is left out.
 * @param {{text: string}[]} waves
 */
function labelsOf(waves) {
  const texts = waves.map(({ text }) => plainText(text));
  const labels = texts.map((text) => {
    const common = Math.max(0, ...texts.map((other) => text.split('').findIndex((unit, i) => unit !== other[i])));
    if (common < SEEN_CHARACTERS) return text;
    const member = text.lastIndexOf(', ', common - 2) + 2;
    return `…${text.slice(common - member < SEEN_CHARACTERS - 1 ? member : common - 8)}`;
  });
  const starts = labels.map((label) => label.slice(0, SEEN_CHARACTERS));
  return labels.map((label, i) => (starts.indexOf(starts[i]) < i ? `(${i + 1}) ` : '') + label.slice(0, LONGEST_LABEL));
}

/**
 * The data of a transaction: {"from":"ada","amount":57} reads as: from ada, amount 57
 * @param {string} text
 */
function plainText(text) {
  const written = (/** @type {unknown} */ value) => (typeof value === 'string' && value.trim() ? value : JSON.stringify(value));
  try {
    const { data = text } = JSON.parse(text);
    if (data === null || typeof data !== 'object' || Array.isArray(data)) return written(data);
    return Object.entries(data).map(([key, value]) => `${key} ${written(value)}`).join(', ') || '{}';
  } catch {
    return text.replace(/^.*?"data":/s, '') || 'no text';  // longer than what the daemon keeps of it
  }
}

/**
 * Returns what a message has in common with its repeats: its type, the method and path of an HTTP request, or the first word
 * of a text. Empty if it has none of these. The live page and the page of a finding both label their arrows with it.
 * @param {{type?: string | null, text?: string | null, hex?: string}} message
 */
function messageKind({ type, text, hex }) {
  const [, method, path] = /^([A-Z]+) (\/[^\s?]*)/.exec(text ?? '') ?? [];
  // A segment with a digit is usually a key or an id, except for a leading version as in /v1/keys.
  if (method && method === type) return `${method} ${path.replace(/(?!^\/v\d+\/)\/[^/\d]*\d[^/]*/g, '/*')}`;
  return type ?? (hex ? '' : /^[a-z][a-z_-]+\b/i.exec(text ?? '')?.[0] ?? '');
}
