'use strict';

// The same as the pictures, as text: for screen readers, and for tests.

const LISTED_MESSAGES = 50;

class Tables {
  constructor(parent, { mesh, graph }) {
    Object.assign(this, { mesh, graph });
    this.nodes = element('tbody');
    this.messages = element('ul', { 'aria-label': 'Messages on their way' });
    const titles = ['Node', 'State', 'Links', 'Transactions'].map((title) => element('th', { scope: 'col' }, title));
    this.lastTitle = titles.at(-1);
    const head = element('thead', {}, element('tr', {}, ...titles));
    parent.append(element('table', {}, element('caption', {}, 'All nodes'), head, this.nodes), this.messages);
  }

  show(moment, { names, neighbours }) {
    const { hasNoPools } = this.mesh;
    setText(this.lastTitle, hasNoPools ? 'Bytes sent' : 'Transactions');
    list(this.nodes, names, (name) => name, () => element('tr', {}, ...Array.from({ length: 4 }, () => element('td'))),
      (row, name) => {
        const { state } = this.mesh.nodeAt(name, moment.time), { transactions, sent } = this.mesh.factsAt(name, moment.time);
        const values = [this.mesh.labelOf(name), state, neighbours.get(name), (hasNoPools ? sent : transactions) ?? 'unknown'];
        values.forEach((value, i) => setText(row.children[i], String(value)));
      });
    const flying = [...this.graph.flying(moment)].slice(0, LISTED_MESSAGES).map(({ message }) => message);
    list(this.messages, flying, ({ id }) => id, ({ type, from, to }) =>
      element('li', { 'data-message': type, 'data-from': from, 'data-to': to }, `${type} from ${this.mesh.labelOf(from)} to ${this.mesh.labelOf(to)}`));
  }
}
