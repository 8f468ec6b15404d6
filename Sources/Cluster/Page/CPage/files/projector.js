'use strict';

// The view for a room: large text, strong links, and a legend in place of the panel and the diagram.

const LEGEND_WAVES = 3;                  // more colours than these do not fit in a line
const LEGEND_CHARACTERS = 60;
const STATE_MEANINGS = { backoff: 'crashed', created: 'not started', unready: 'not ready' };

// A lesson on a wide screen turns the view on, unless the viewer has chosen.
class Projector {
  constructor(parameters) {
    this.choice = parameters.has('projector') ? parameters.get('projector') !== 'off' : null;
    this.wide = matchMedia('(min-width: 901px)');
    this.wide.addEventListener('change', () => this.#show());
    new MutationObserver(() => this.#show()).observe(document.documentElement, { attributeFilter: ['class'] });
    this.#show();
  }

  get isOn() { return this.choice ?? (this.wide.matches && document.documentElement.classList.contains('lesson')); }

  toggle() {
    this.choice = !this.isOn;
    this.#show();
  }

  #show() { document.documentElement.classList.toggle('projector', this.isOn); }
}

// Explains the colours and marks that the graph has at a moment, and no others.
function legendOf(mesh, { time, chosen }, { names, ready, troubled, groups, cut, impaired }) {
  const worn = new Set(ready.map((name) => mesh.waveAt(name, time, chosen)));
  const newest = [...worn].filter(Boolean).sort((a, b) => b.start - a.start).slice(0, LEGEND_WAVES);
  const states = new Set(troubled.map(({ state }) => state));
  const isTorn = groups.length > 1 && names.every((name) => groups.some((group) => group.includes(name)));
  const waves = isTorn ? [...worn].filter((wave) => newest.includes(wave)) : newest;      // each below its group
  const link = names.length > mesh.maxUnbundled ? 'bundle of links' : 'link';
  const walls = new Set(names.map((name) => mesh.sites.get(name)?.wall));
  const banded = mesh.hasRoles ? mesh.roles.filter((role) => names.filter((name) => mesh.roleOf(name) === role.name).length > 1) : [];
  return [
    ...labelsOf(waves).map((label, i) => ({ sign: `wave-${waves[i].hue}`, text: `has “${label.slice(0, LEGEND_CHARACTERS)}”` })),
    worn.has(null) && { sign: 'plain', text: waves.length ? `not ${waves[0].lastSeen ? 'seen there' : 'reached'}` : mesh.hasNoPools ? 'a node' : 'a node; a transaction colours it' },
    ...[...states].map((state) => ({ sign: `plain ${state}`, text: STATE_MEANINGS[state] ?? state, mark: MARKS[state] })),
    ...Object.entries(WALLS).map(([wall, { text, path }]) => walls.has(wall) && { sign: 'walled', text, mark: path }),
    banded.length > 0 && { sign: 'role', text: banded.length > 1 ? 'nodes of one role' : `nodes of the role ${banded[0].name}` },
    mesh.hasNoPools && !waves.length && mesh.trafficAt(time).flows.length > 0 && { sign: 'stroke bytes', text: 'bytes sent' },
    isTorn ? { sign: 'torn', text: 'cut', mark: 'm-3-10 6 5-6 5 6 5-6 5' } : cut > 0 && { sign: 'stroke cut', text: 'cut' },
    impaired > 0 ? { sign: 'stroke impaired', text: mesh.hasDatagrams ? 'link with faults' : 'slow or lossy link' } : { sign: 'stroke', text: link },
  ].filter(Boolean);
}

function showLegend(parent, entries) {
  list(parent, entries, ({ sign, text }) => sign + text, ({ sign, text, mark = '' }) => element('li', {},
    shape('svg', { class: sign, viewBox: '-11 -11 22 22', 'aria-hidden': 'true' }, shape('path', { d: mark })),
    element('span', {}, text)));
}
