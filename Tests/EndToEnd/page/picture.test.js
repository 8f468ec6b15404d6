// The parts of the page that decide what the picture shows. They need no browser: node picture.test.js

'use strict';

const assert = require('node:assert/strict');
const { readFileSync } = require('node:fs');
const { test } = require('node:test');
const { runInThisContext } = require('node:vm');

for (const name of ['math', 'dom', 'labels', 'mesh', 'agreement', 'film', 'filter', 'layout', 'regions', 'rolelabels', 'roles', 'flows', 'graph', 'projector', 'reports']) {
  const filename = `${__dirname}/../../../Sources/Cluster/Page/CPage/files/${name}.js`;
  runInThisContext(readFileSync(filename, 'utf8'), { filename });
}

// The graph's room on a projector, on a desktop, at 200 % zoom, and on a phone with and without the diagram.
const ROOMS = [[1920, 880], [1075, 535], [650, 290], [390, 330], [390, 600]];

const nodes = (count) => Array.from({ length: count }, (_, i) => `node-${i + 1}`);
const pairs = (names) => names.flatMap((a, i) => names.slice(i + 1).map((b) => [a, b]));

// Every size up to fifty: whole, halved, without one node, in three, and with nodes in no group.
function* layouts() {
  for (let count = 1; count <= 50; count++) {
    const names = nodes(count), third = count / 3;
    for (const ends of [[], [count / 2, count], [1, count], [third, 2 * third, count], [third, 2 * third]]) {
      const groups = ends.map((end, i) => names.slice(ends[i - 1], end));
      for (const room of ROOMS) yield { names, room, layout: arrange(names, groups, ...room), title: `${count} nodes, cut at [${ends}], in ${room}` };
    }
  }
}

test('no link passes through a node', () => {
  for (const { names, layout, title } of layouts()) {
    const places = [...layout.places].map(([name, { x, y }]) => ({ name, x, y }));
    for (const [a, b] of pairs(names)) {
      const way = linkBetween(layout, a, b), reach = layout.size + distanceToLine(way.via, way.from, way.to);
      for (const place of places) {
        if (place.name === a || place.name === b || distanceToLine(place, way.from, way.to) > reach) continue;
        if (!(distanceToWay(place, way) > layout.size)) assert.fail(`${a} – ${b} touches ${place.name}: ${title}`);
      }
    }
  }
});

test('nodes stand apart and in sight', () => {
  for (const { layout: { places, size }, room: [width, height], title } of layouts()) {
    const all = [...places.values()];
    assert.ok(size >= (width === 1920 ? 24 : 5), `a radius of ${size}: ${title}`);
    assert.ok(all.every(({ x, y }) => Math.min(x, y, width - x, height - y) >= size), title);
    assert.ok(pairs(all).every(([a, b]) => distance(a, b) > 2 * size), title);
  }
});

test('the first group stands on the left', () => {
  const low = nodes(5), high = nodes(10).slice(5);
  for (const [count, groups] of [[10, [low, high]], [10, [high, low]], [11, [low, high]], [60, [low, nodes(60).slice(5)]]]) {
    const { places } = arrange(nodes(count), groups, 1075, 535);
    const [first, second] = groups.map((group) => group.map((name) => places.get(name).x));
    assert.ok(Math.max(...first) < Math.min(...second));
  }
});

// Three nodes in a chain, of which the daemon says that they have not converged.
function chain({ formed = true, partition = [], second = {} } = {}) {
  const mesh = new Mesh();
  for (const node of nodes(3)) mesh.add({ event: 'node', time: 0, node, state: 'ready' });
  mesh.add({ event: 'link', time: 0, link: 'node-1 node-2', state: 'open' });
  mesh.add({ event: 'link', time: 0, link: 'node-2 node-3', state: 'open', ...second });
  mesh.add({ event: 'faults', time: 0, partition });
  mesh.add({ event: 'verdict', time: 0, formed, lacksLinks: !formed, converged: false });
  return mesh;
}

function forward(mesh, transaction, from, time, latencyMs = 0.1) {
  const text = JSON.stringify({ data: transaction });
  mesh.add({ event: 'message', time, from: `node-${from}`, to: `node-${from + 1}`, transaction, text, latencyMs });
  mesh.colour(mesh.transactions.get(transaction));
}

const headline = (mesh, time) => agreementOf(mesh, { time, wave: mesh.waves.at(-1) }, mesh.health(time)).text;

test('the headline says converging for as long as a transaction is on its way', () => {
  const mesh = chain();
  forward(mesh, 'a', 1, 0, 3000);
  forward(mesh, 'a', 2, 3000, 3000);
  assert.equal(headline(mesh, 5500), 'Converging 2/3');
});

test('the headline of a partition counts the nodes that have the colour', () => {
  const mesh = chain({ formed: false, partition: [['node-1', 'node-2'], ['node-3']] });
  assert.equal(headline(mesh, 9000), '');
  forward(mesh, 'a', 1, 10);
  assert.equal(headline(mesh, 9000), '2 of 3 have the newest');
  forward(mesh, 'a', 2, 20);
  assert.equal(headline(mesh, 9000), 'All 3 have the newest');
});

test('the headline tells of a difference that one colour hides', () => {
  const mesh = chain({ formed: false });
  forward(mesh, 'a', 1, 10);
  forward(mesh, 'b', 1, 20);
  forward(mesh, 'b', 2, 30);
  assert.equal(headline(mesh, 9000), 'Older transactions differ');
});

const formation = (mesh, time) => formationOf(mesh, { time }, mesh.health(time)).text;

test('the headline says converged only if every node is ready', () => {
  const mesh = chain();
  forward(mesh, 'a', 1, 10);
  mesh.add({ event: 'node', time: 5, node: 'node-3', state: 'backoff' });
  mesh.add({ event: 'verdict', time: 20, formed: true, converged: true });
  assert.deepEqual([formation(mesh, 9000), headline(mesh, 9000)], ['node-3 crashed', 'The other 2 have the newest']);
  for (const node of ['node-2', 'node-3']) mesh.add({ event: 'node', time: 9500, node, state: 'stopped' });
  assert.deepEqual([formation(mesh, 9900), headline(mesh, 9900)], ['2 nodes stopped', '']);
});

test('the headline says forming only for a while', () => {
  const mesh = chain({ formed: false });
  assert.deepEqual([formation(mesh, 100), formation(mesh, 9000)], ['Forming', 'Links missing']);
  mesh.add({ event: 'verdict', time: 9500, isLinkless: true, formed: true, converged: null });
  assert.equal(formation(mesh, 9600), '3 nodes ready');
  assert.equal(formation(chain({ formed: false, second: { state: 'cut' } }), 100), '1 link cut');
});

test('a wave whose messages were only counted goes on, but not across a fault', () => {
  for (const [second, time, reached] of [[{}, 50, 3], [{}, 5000, 2], [{ state: 'cut' }, 50, 2], [{ loss: 0.5 }, 50, 2]]) {
    const mesh = chain({ second });
    forward(mesh, 'a', 1, 10);
    mesh.add({ event: 'missed', time, count: 100 });
    assert.equal(mesh.waves[0].stored.size, reached);
  }
});

test('the legend explains what is in the picture', () => {
  const mesh = chain(), legend = (time) => legendOf(mesh, { time }, mesh.health(time)).map(({ text }) => text);
  forward(mesh, 'a', 1, 10);
  mesh.add({ event: 'node', time: 30, node: 'node-3', state: 'backoff' });
  assert.deepEqual(legend(20), ['has “a”', 'not reached', 'link']);
  assert.deepEqual(legend(40), ['has “a”', 'crashed', 'link']);
});

test('on a map, nodes stand apart, in sight, and on the island of their region', () => {
  for (const regions of [2, 3, 8, 9, 10]) {
    const regionOf = (name) => Object.keys(REGIONS)[nodeNumber(name) % regions];
    for (const [count, [width, height]] of [1, 3, 12, 50, 100].flatMap((count) => ROOMS.map((room) => [count, room]))) {
      const { places, size, islands } = arrange(nodes(count), [], width, height, regionOf);
      const title = `${count} nodes in ${regions} regions, in ${width} × ${height}, with a radius of ${size}`;
      assert.ok(places.size === count && size >= (width > 1000 ? 9 : 3), title);
      assert.ok(pairs([...places.values()]).every(([a, b]) => distance(a, b) > 2.6 * size), title);
      assert.ok(pairs(islands).every(([a, b]) => distance(a, b) > a.radius + b.radius), title);
      assert.ok(islands.every(({ x, y, radius }) => Math.min(x, y, width - x, height - y) >= radius), title);
      for (const [name, place] of places) {
        assert.equal(islands.find((island) => distance(island, place) + size < island.radius).region, regionOf(name), title);
      }
    }
  }
});

test('on a map of few nodes, a link goes round the nodes in its way', () => {
  const layout = arrange(nodes(8), [], ...ROOMS[1], (name) => Object.keys(REGIONS)[nodeNumber(name) - 1]);
  for (const [a, b] of pairs(nodes(8))) {
    const way = wayBetween(layout, a, b), touched = nodes(8).filter((name) => distanceToWay(layout.places.get(name), way) < layout.size);
    assert.deepEqual(touched, [a, b]);
    assert.deepEqual(wayBetween(layout, b, a).via, way.via);
  }
});

test('a polled value is slowed down, and colours only the nodes at which it was read', () => {
  const mesh = chain(), film = new Film(), reports = new Reports((event) => { mesh.add(event); film.add(event); });
  for (const seen of [[], [{ node: 'node-1', after_seconds: 0.001 }], [{ node: 'node-2', after_seconds: 0.3 }]]) {
    reports.event({ event: 'value', wave: { value: 'v1', sent_ms: 1000, seen } });
  }
  mesh.add({ event: 'missed', time: 1400, count: 100 });
  mesh.add({ event: 'verdict', time: 2000, formed: true, converged: true });
  assert.deepEqual([headline(mesh, 1100), headline(mesh, 9000)], ['Seen on 1 of 3', 'Seen on 2 of 3']);
  mesh.add({ event: 'verdict', time: 9500, hasNoPools: true });
  assert.equal(headline(mesh, 60_000), '');
  film.runTo(9000);
  assert.ok(film.positionOf(1300) - film.positionOf(1000) > 1);
});

// Simulates `count` transactions that cause 200 messages each, and returns the transactions that the page would list.
function listedOf(count, { everyMs, lastingMs }) {
  const film = new Film(), listed = new Set();
  for (let number = 0; number < count; number++) {
    const start = number * everyMs, transaction = `t${number}`;
    for (let i = 0; i < 200; i++) {
      film.add({ event: 'message', time: start + i * lastingMs / 200, kind: 'TRANSACTION', transaction, isFirst: true, latencyMs: 0.2 });
    }
    for (const cause of film.runTo(start + everyMs)) listed.add(cause);
  }
  return [...listed];
}

test('a large mesh lists a transaction while the one before it is still being shown', () => {
  assert.deepEqual(listedOf(4, { everyMs: 500, lastingMs: 10 }), ['t0', 't1', 't2', 't3']);
});

test('a large mesh lists a transaction that spreads too slowly to be stretched', () => {
  assert.deepEqual(listedOf(1, { everyMs: 1000, lastingMs: 2 * SHORT_MS }), ['t0']);
});

test('only a few transactions of a flood are listed', () => {
  const listed = listedOf(500, { everyMs: 20, lastingMs: 10 });
  assert.ok(listed.length > 0 && listed.length < 20, `${listed.length} are listed`);
});

function written(mesh, value, start, ...readers) {
  const seen = readers.map((node) => ({ node, after_seconds: 0.1 }));
  new Reports((event) => mesh.add(event)).event({ event: 'value', wave: { value, sent_ms: start, seen } });
  return mesh.waves.at(-1);
}

test('a value is not missing where nobody has looked for it', () => {
  const mesh = chain(), unread = written(mesh, 'v1', 1000);
  assert.deepEqual([mesh.reachOf(unread, 2000), headline(mesh, 2000)], ['unknown', 'Written, spread unknown']);
  const wave = written(mesh, 'v2', 3000, 'node-1', 'node-2');
  assert.deepEqual([mesh.reachOf(wave, 4000), mesh.waveAt('node-1', 4000)], ['2/3', wave]);
  assert.ok(legendOf(mesh, { time: 4000 }, mesh.health(4000)).some(({ text }) => text === 'not seen there'));
  mesh.add({ event: 'node', time: 5000, node: 'node-4', state: 'ready' });
  assert.deepEqual([mesh.reachOf(wave, 6000), headline(mesh, 6000)], ['≥ 2/4', 'Seen on 2 of 3 read']);
  assert.deepEqual([mesh.reachOf(wave, 60_000), mesh.waveAt('node-1', 60_000)], ['≥ 2/4', null]);
  assert.doesNotMatch(headline(mesh, 60_000), /have/);
});

test('the reads for a value end when four newer ones are read', () => {
  const mesh = chain(), waves = [1, 2, 3, 4, 5].map((number) => written(mesh, `v${number}`, number, 'node-1'));
  assert.deepEqual(waves.slice(0, 2).map((wave) => mesh.reachOf(wave, 500)), ['≥ 1/3', '1/3']);
});

test('waves that are listed together have different colours, in whatever order they become known', () => {
  for (const step of [1, 7, 11, 29]) {
    const mesh = chain();
    for (let i = 0; i < 30; i++) {
      forward(mesh, `t${i}`, 1, 10 + (i * step) % 30);
      const hues = mesh.waves.map(({ hue }) => hue);
      assert.ok(hues.every((hue, at) => hue < HUES && !hues.slice(at + 1, at + SHOWN_WAVES).includes(hue)), String(hues));
    }
  }
});

test('no new wave takes the colour that a node still wears', () => {
  const mesh = chain();
  forward(mesh, 'old', 2, 1);
  for (let i = 0; i < 20; i++) forward(mesh, `t${i}`, 1, 10 + i);
  assert.equal(mesh.waves.filter(({ hue }) => hue === mesh.waves[0].hue).length, 1);
});

test('labels differ where they can be seen', () => {
  const labels = (...all) => labelsOf(all.map((data) => ({ text: JSON.stringify({ data }) })));
  const sample = (amount, timeStamp) => ({ fromAddress: null, toAddress: 'node-1', amount, timeStamp });
  assert.deepEqual(labels(sample(5, 1), sample(7, 2), sample(7, 3)), ['…amount 5, timeStamp 1', '…timeStamp 2', '…timeStamp 3']);
  assert.deepEqual(labels('v1', 'v2', 'v1'), ['v1', 'v2', '(3) v1']);
  assert.deepEqual(labels(`${'x'.repeat(300)}1`, `${'x'.repeat(300)}2`), ['…xxxxxxxx1', '…xxxxxxxx2']);
});

test('a count of bytes that begins anew has no rate', () => {
  const sample = (sent, time, last) => sampleFlows([{ name: 'a', traffic: [{ peer: 'b', bytes_sent: sent }] }, { name: 'b' }], time, last);
  assert.deepEqual([900, 100].map((sent) => sample(sent, 2000, sample(500, 0, null)).flows[0].rate), [200, null]);
});

test('arrows show recent rates, and totals where nothing flows', () => {
  const nodesWith = (toB, toC) => [{ name: 'a', traffic: [{ peer: 'b', bytes_sent: toB }, { peer: 'c', bytes_sent: toC }] }, { name: 'b' }, { name: 'c' }];
  const labels = ({ flows }) => weighFlows(flows).map(({ to, label }) => `${to}: ${label}`);
  let sample = sampleFlows(nodesWith(1e6, 100), 0, null);
  assert.deepEqual(labels(sample), ['b: 1.0 MB', 'c: 100 B']);
  sample = sampleFlows(nodesWith(1e6, 300), 1000, sample);
  assert.deepEqual(labels(sample), ['c: 200 B/s', 'b: ']);
  sample = sampleFlows(nodesWith(1e6, 300), 60_000, sample);
  assert.deepEqual(labels(sample), ['b: 1.0 MB', 'c: 300 B']);
});

test('a long transaction is the same however a node spaces it', () => {
  const cut = (space) => `{"type":${space}"TRANSACTION",${space}"data":${space}{"a":${space}"${'x'.repeat(5000)}`.slice(0, 4096);
  assert.equal(identify(cut('')).id, identify(cut(' ')).id);
});

// Takes `name:nodes:depth` for each role. A role called migrate is a job.
function roleGroups(text) {
  const names = nodes(200);
  return text.split(' ').map((word) => word.split(':')).map(([role, count, depth]) => (
    { role, depth: Number(depth), isJob: role === 'migrate', hasPeers: false, members: names.splice(0, count),
      labels: Array.from({ length: count }, (_, i) => (count > 1 ? `${role}-${i + 1}` : role)) }));
}

const SHOP = 'db:1:0 migrate:1:1 web:1:2 worker:2:2';
const SYSTEMS = [
  SHOP, 'db:1:0', 'db:1:0 web:1:1', 'a:1:0 b:2:0 c:1:0', 'tracker:1:0 peer:12:1', 'a:3:0 b:3:1 c:3:2', 'a:1:0 b:40:1 c:1:2', 'a:2:0 b:70:1',
  'a:1:0 b:1:1 c:1:2 d:1:3 e:1:4 f:1:5 g:1:6 h:1:7', 'db:1:0 recommendationservice:2:1 order-events-consumer:5:1',
];

test('nodes with roles stand apart, in sight, and off all links', () => {
  for (const system of SYSTEMS) {
    const roles = roleGroups(system), members = membersOf(roles.filter(({ isJob }) => !isJob));
    for (const [width, height] of ROOMS) {
      for (const cut of [0, 1, members.length >> 1]) {
        const layout = arrangeRoles(roles, cut ? [members.slice(0, cut), members.slice(cut)] : [], width, height);
        const { places, size } = layout, all = [...places.values()], title = `${system}, cut at ${cut}, in ${width} by ${height}`;
        assert.ok(size > 3 && members.every((name) => places.has(name)), title);
        assert.ok(all.every((place) => isInBox(place, { x: 0, y: 0, width, height }, size)), title);
        assert.ok(pairs(all).every(([a, b]) => distance(a, b) > 2 * size), title);
        for (const ends of members.length > RING_UP_TO ? [] : pairs(members)) {
          const way = linkBetween(layout, ...ends);
          assert.ok([...places].every(([name, place]) => ends.includes(name) || distanceToWay(place, way) > size), `${ends}: ${title}`);
        }
      }
    }
  }
});

test('roles stand in the order of after', () => {
  const depths = roleDepths([{ name: 'web', after: ['db', 'migrate'] }, { name: 'migrate', after: ['db'] }, { name: 'db', after: [] }]);
  assert.deepEqual([...depths.values()], [2, 1, 0]);
  for (const [axis, room] of [['x', [1075, 535]], ['y', [390, 600]]]) {
    const [db, migrate, web, worker] = [...arrangeRoles(roleGroups(SHOP), [], ...room).places.values()].map((place) => place[axis]);
    assert.ok(db < migrate && migrate < web && web === worker);
  }
});

test('a role that does not fit into its nodes stands beside them', () => {
  assert.deepEqual(fitRole('order-events-consumer').lines, ['order-', 'events-', 'consumer']);
  assert.deepEqual(arrangeRoles(roleGroups('tracker:1:0 peer:40:1'), [], 1075, 535).headings.map(({ text }) => text), ['tracker', 'peer']);
});

// A gateway that comes after a role with one node and a role with two.
function replicas(verdict = {}) {
  const mesh = new Mesh(), film = new Film(), reports = new Reports((event) => { mesh.add(event); film.add(event); });
  const sites = [['gateway', 'gateway'], ['seed', 'seed'], ['peer', 'peer-1'], ['peer', 'oslo']].map(([role, label]) => ({ role, label }));
  reports.status({
    roles: [{ name: 'gateway', after: ['seed', 'peer'] }], has_pools: false,
    nodes: nodes(4).map((name, i) => ({ name, state: 'ready', ...sites[i] })),
    mesh: { faults: { partition: [], down: [], links: [] }, ...verdict },
  }, 0);
  const send = (from, to, time, type, text) => reports.message({ from: `node-${from}`, to: `node-${to}`, time: new Date(time).toISOString(), type, text });
  return { mesh, film, reports, send };
}

test('peers of different roles do not stand in a column', () => {
  const { mesh, send } = replicas();
  const columns = () => new Set([...arrangeRoles(mesh.roleGroups(nodes(4)), [], 1075, 535).places.values()].map(({ x }) => Math.round(x))).size;
  send(1, 2, 10, 'PING');
  assert.equal(columns(), 2);
  send(2, 3, 20, 'PING');
  assert.ok(columns() > 2);
});

test('a sentence of the daemon is shown as it is', () => {
  const { mesh, reports } = replicas(), time = new Date(10).toISOString();
  const event = { event: 'warning', time, node: 'node-1', message: 'node-1: waits for node-2, which says "node-3"' };
  reports.event({ ...event, labelled_message: 'gateway: waits for seed, which says "node-3"' });
  reports.event({ ...event, message: 'cannot read node-3' });
  assert.deepEqual(mesh.log.map((line) => mesh.textOf(line)), ['waits for seed, which says "node-3"', 'cannot read node-3']);

  const reasonParts = [{ node: 'node-2' }, { text: ' has no node-3' }];
  reports.message({ from: 'node-1', to: 'node-3', time, text: '', reason: 'node-2 has no node-3', reason_parts: reasonParts });
  assert.equal(mesh.textOf(mesh.log.at(-1)), 'missed a dial from gateway: seed has no node-3');
  assert.equal(mesh.dropperOf({ reason: 'node-3 says', reasonParts }), 'node-2');

  const node = { name: 'node-1', role: 'gateway', state: 'failed', reason: 'gave up', last_exit: { summary: 'no node-2', labelled_summary: 'no node-2' } };
  reports.status({ nodes: [node, { name: 'node-2', role: 'seed', state: 'ready' }], mesh: { faults: { partition: [], down: [], links: [] } } }, 20);
  assert.equal(mesh.reasonOf(mesh.factsAt('node-1', 20)), 'gave up. Last exit: no node-2');
});

test('the filter takes labels with dashes', () => {
  const { mesh } = replicas(), fits = (input) => parseFilter(input, (name) => [mesh.labelOf(name)])({ from: 'node-3', to: 'node-4' });
  for (const input of ['from=peer-1', 'link=peer-1-oslo', 'link=oslo,peer-1', 'link=3-4', 'link=node-3-node-4']) assert.ok(fits(input), input);
  assert.ok(!fits('link=peer-1-seed'));
});

test('the headline follows the verdict on a sparse mesh', () => {
  assert.equal(formation(replicas({ formed: true, sparse: true, links: 4, links_expected: 4 }).mesh, 9000), 'Formed');
  const { mesh } = replicas({ formed: false, sparse: true, links: 1, links_expected: 2 });
  assert.equal(formation(mesh, 9000), 'Mesh split');
  mesh.add({ event: 'node', time: 9500, node: 'node-2', state: 'backoff' });
  assert.equal(formation(mesh, 9600), 'Mesh split, seed crashed');
});

test('repeats of a message have one kind', () => {
  const messages = [{ type: 'GET', text: 'GET /v1/keys/k17?wait=1' }, { text: 'find_successor 17' }, { type: 'Vote', text: '{}' }, { hex: '00ff' }];
  assert.deepEqual(messages.map(messageKind), ['GET /v1/keys/*', 'find_successor', 'Vote', '']);
});

test('every vote among heartbeats is notable, and few heartbeats are', () => {
  const { film, send } = replicas();
  for (let time = 0; time < 20_000; time += 50) send(2, 3, time, 'POST', 'POST /heartbeat {}');
  for (const to of [2, 4]) send(3, to, 20_000, 'POST', 'POST /request-vote {}');
  film.forgetBefore(20_000 - EXAMPLE_EVERY_MS);
  assert.deepEqual(film.notable.map(({ message }) => message.kind), ['POST /heartbeat', 'POST /request-vote', 'POST /request-vote']);
});
