'use strict';

// What the lesson says and does. `intro` is shown while `play` acts on a Stage, and `play` returns the sentence that
// stays. A saved lesson keeps the transactions of a step, and the further types of message in `shows`.

const LOSSY_DELAY_SECONDS = 0.5;         // leaves time to see the gap before it is repaired
const FORMING_MS = 4_000;                // in which all nodes of the first step are started

const LESSON_OPENING = 'Every circle is a real process. Who is in charge?';

const LESSON_STEPS = [{
  intro: 'The nodes start one by one, and look for each other.',
  async play(stage) {
    await stage.prepare();
    const { names } = stage;
    await Promise.all(names.map((node) => stage.act('stop', { node })));
    await stage.rest(BEAT_MS);
    stage.begin();
    for (const node of names) {
      await stage.act('start', { node });
      await stage.rest(FORMING_MS / names.length / stage.player.speed);
    }
    await stage.settle();
    return `${names.length} processes have formed a mesh of ${count(stage.status.mesh.links, 'link')}, and none of them is in charge.`;
  },
}, {
  intro: 'One node hears that Ada pays Ben, and tells its neighbours.',
  async play(stage) {
    await stage.prepare();
    const { nodes, hops, took } = wayOf(await stage.spread());
    if (!hops) return `The transaction reached all ${nodes} nodes.`;
    const how = stage.isFull ? ', as all are linked with all' : ', from neighbour to neighbour';
    return `The transaction reached all ${nodes} nodes in ${count(hops, 'hop')} and ${took}${how}.`;
  },
}, {
  intro: 'The same in slow motion: every link takes a second.',
  async play(stage) {
    await stage.prepare();
    // All pairs, because a partial mesh may make new links meanwhile.
    const links = stage.names.flatMap((from) => stage.without(from).map((to) => ({ from, to, delay_seconds: SLOW_MOTION_MS / 1000 })));
    await stage.act('faults', { links });
    const { hops, took } = wayOf(await stage.spread());
    if (!hops) return 'On slow links the nodes disagreed for a while, though none was broken.';
    return `On slow links, ${count(hops, 'hop')} took ${took}: for that long the nodes disagreed, though none was broken.`;
  },
}, {
  intro: 'A node is killed without warning, and then Ada pays again.',
  async play(stage) {
    const { node, wave } = await missTransaction(stage);
    return `Node ${nodeNumber(node)} is dead and has missed a transaction; the other ${wave.stored.size} carry on without it.`;
  },
}, {
  intro: 'A node that has missed a transaction comes back.',
  shows: ['IDS', 'WANT'],
  async play(stage) {
    const { node, wave } = await stage.inherit('death') ?? await missTransaction(stage);
    const start = stage.now;
    await stage.act('start', { node });
    await stage.reach(wave, [node]);
    await stage.settle();
    return `Node ${nodeNumber(node)} compared notes with a neighbour, and had caught up ${milliseconds(wave.stored.get(node) - start)} after its start.`;
  },
}, {
  intro: 'The network is cut in two, and Ada spends the same coin on both sides.',
  async play(stage) {
    const [left, right] = (await spendTwice(stage)).waves.map(({ stored }) => stored.size);
    return `Two truths: ${left} nodes know that Ada gave her coin to Ben, and ${right} that she gave it to Cleo.`;
  },
}, {
  intro: 'The cut heals, and the two sides look for each other.',
  shows: ['IDS', 'WANT'],
  async play(stage) {
    const { waves } = await stage.inherit('cut') ?? await spendTwice(stage);
    const start = stage.now;
    await stage.act('heal');
    for (const wave of waves) await stage.reach(wave, stage.names);
    await stage.settle();
    const took = milliseconds(Math.max(...waves.map(lastArrival)) - start);
    return `${took} after healing, all ${stage.names.length} nodes had both payments; gossip cannot say which one counts.`;
  },
}, {
  intro: 'One node gets slow links, and each of them loses the next transaction.',
  shows: ['GRAFT', 'IDS', 'WANT'],
  async play(stage) {
    await stage.prepare();
    const to = stage.names.at(-2), drop = [{ type: 'TRANSACTION', first: 1 }];
    const links = stage.without(to).map((from) => ({ from, to, drop, delay_seconds: LOSSY_DELAY_SECONDS }));
    await stage.act('faults', { links });
    const wave = await stage.spread();
    const lost = stage.mesh.messages.filter((message) => message.lost && message.transaction === wave.id);
    await stage.act('heal');
    return `Despite ${count(lost.length, 'lost message')}, node ${nodeNumber(to)} noticed the gap and had filled it after `
      + `${milliseconds(wave.stored.get(to) - wave.start)}.`;
  },
}, {
  intro: 'Any program that speaks the protocol can join. Place 10 is for yours.',
  shows: ['HANDSHAKE'],
  async play(stage) {
    await stage.prepare();
    await stage.admitLearner();
    const wave = await stage.spread(), took = milliseconds(wave.stored.get(LEARNER) - wave.start);
    await stage.settle();
    const { transactions } = stage.status.nodes.find(({ name }) => name === LEARNER);
    const who = `Node ${nodeNumber(LEARNER)} ${stage.isLessonMesh ? 'runs your own program' : 'is in the mesh'}`;
    const pool = transactions === null ? '' : `, and holds ${transactions} of ${stage.largestPool}`;
    return `${who}: it got the newest transaction in ${took}${pool}.`;
  },
}];

async function missTransaction(stage) {
  await stage.prepare();
  const node = stage.names[Math.floor(stage.names.length / 2)];
  await stage.act('kill', { node, seconds: DEAD_SECONDS });
  await stage.settle();
  return stage.leave('death', { node, wave: await stage.pay('Ben', stage.without(node)) });
}

async function spendTwice(stage) {
  await stage.prepare();
  const { status, newCoin } = stage, groups = halves(status.nodes);
  await stage.act('partition', { groups });
  await stage.rest(BEAT_MS);
  return stage.leave('cut', { waves: [await stage.pay('Ben', groups[0], newCoin), await stage.pay('Cleo', groups[1], newCoin)] });
}

// Divides the nodes so that each half hangs together, if it can: a node without a neighbour on its side searches for long.
function halves(nodes) {
  let left = [], right = nodes;
  while (left.length < Math.floor(nodes.length / 2)) {
    const moves = right.map((node) => [[...left, node], right.filter((other) => other !== node)]);
    [left, right] = moves.find((sides) => sides.every(isConnected)) ?? moves[0];
  }
  return [left, right].map((side) => nodes.filter((node) => side.includes(node)).map(({ name }) => name));
}

function isConnected(nodes) {
  const reached = new Set([nodes[0]]);
  for (const { peers } of reached) for (const node of nodes) if (peers?.includes(node.name)) reached.add(node);
  return reached.size === nodes.length;
}

// How many nodes a transaction has reached, over how many links at most, and in what time.
function wayOf(wave) {
  if (wave.carriers.size < wave.stored.size - 1) return { nodes: wave.stored.size };       // the page has missed messages
  const hops = new Map();
  for (const { from, to } of [...wave.carriers.values()].sort((a, b) => a.time - b.time)) hops.set(to, 1 + (hops.get(from) ?? 0));
  return { nodes: wave.stored.size, hops: Math.max(0, ...hops.values()), took: milliseconds(lastArrival(wave) - wave.start) };
}
