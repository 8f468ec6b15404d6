'use strict';

// Puts the parts together: events go into the mesh and the film, and every frame shows one moment of them.

const SECONDS_BETWEEN_TEXTS = 0.15;      // texts need not change with every frame
const FILM_EVERY_MS = 20;                // how much of the past is filmed at a time
const QUIET_FRAMES = 2;                  // while only the playhead moves, every second frame is enough
const NOTICE_SECONDS = 6;
const NOTICE_CHARACTERS_PER_SECOND = 8;  // a long notice stays until its command can be read and copied
const SETTLING_MS = 3_000;               // after the end of a recorded run, in which the last wave is seen to arrive

// For tests and pictures: ?theme=dark&speed=0.2
const parameters = new URLSearchParams(location.search);
const saved = byId('run');
const mesh = new Mesh();
const source = saved ? new Recording(saved) : new Stream(mesh);
const hasStory = source.steps?.length > 0;
const film = hasStory ? new StoryFilm(mesh, source) : new Film(source.isLive);
const player = new Player(film, Number(parameters.get('speed') ?? 1));

// What the viewer has asked to see. At most one of node, link and message is selected.
const view = { node: null, link: null, message: null, pointed: null, chosen: null, matches: null };

const projector = new Projector(parameters);
const hands = { act, select, choose, cutOff };
const graph = new Graph(byId('graph'), { mesh, film, isLive: source.isLive, ...hands });
const diagram = new Diagram(byId('lanes'), { mesh, film, player, view, ...hands });
const panel = new Panel(byId('panel'), { mesh, source, ...hands });
const tables = new Tables(byId('tables'), { mesh, graph });
const lesson = source.isLive ? new Lesson({ source, mesh, player, view, select }) : null;

let filmed = 0;                          // up to when the film is made
source.subscribe((event) => {
  if (event.time > filmed + FILM_EVERY_MS) runFilm(event.time);
  lesson?.tape.add(event);
  mesh.add(event);
  film.add(event);
});
if (!source.isLive) {
  document.title = source.run.name;
  byId('name').textContent = source.run.name;
  runFilm(source.end + SETTLING_MS);
  if (hasStory) shootStory();
  document.documentElement.classList.toggle('lesson', 'lesson' in source.run);
  player.seek(film.knots[0].position);
}
const story = hasStory ? new Story({ film, player, view }) : null;
const controls = new Controls({ projector, mesh, film, player, view, source, story, lesson, ...hands });

document.documentElement.style.colorScheme = parameters.get('theme') ?? '';
matchMedia('(prefers-color-scheme: dark)').addEventListener('change', resize);
for (const id of ['graph', 'lanes']) new ResizeObserver(resize).observe(byId(id));
resize();

let last = performance.now(), textsAge = Infinity, frames = 0;
requestAnimationFrame(frame);

// What the viewer does

async function act(verb, details) {
  if (verb !== 'save') player.goLive();
  try {
    const remark = await source.act(verb, verb === 'save' && lesson.isOn ? { run: lesson.tape.run } : details);
    if (remark) notify(remark);
  } catch (error) {
    notify(error instanceof Refusal ? error.labelledMessage ?? error.message : error.message);
  }
}

function select({ node = null, link = null, message = null }) {
  Object.assign(view, { node, link, message });
  textsAge = Infinity;
}

function cutOff(inside) {
  const members = mesh.arrangements.at(-1).names.filter((name) => !mesh.isJob(name));
  const groups = [true, false].map((side) => members.filter((name) => inside.includes(name) === side));
  if (groups.every((group) => group.length)) act('partition', { groups });
  else notify('Partitions do not reach a job. Leave another node on each side of the line');
}

// Shows how one transaction spread, from its start; all of them again if it is shown already.
function choose(id) {
  const transaction = mesh.transactions.get(id);
  view.chosen = view.chosen === transaction ? null : transaction;
  if (!view.chosen) return;
  if (transaction.hue === null) film.follow(transaction);
  mesh.colour(transaction);
  player.seek(film.positionOf(transaction.start) - 0.5);
  player.play();
}

function notify(text) {
  byId('notice').textContent = text;
  clearTimeout(notify.timer);
  notify.timer = setTimeout(() => { byId('notice').textContent = ''; }, 1000 * Math.max(NOTICE_SECONDS, text.length / NOTICE_CHARACTERS_PER_SECOND));
}

// Frames

function frame(now) {
  requestAnimationFrame(frame);
  frames += 1;
  const seconds = Math.max(0, (now - last) / 1000);      // the first frame may have begun before this script ran
  if (graph.isStill && frames % QUIET_FRAMES) return;
  last = now;
  const time = source.advance();
  textsAge += seconds;
  const showsTexts = textsAge > SECONDS_BETWEEN_TEXTS;
  if (showsTexts) controls.showConnection();
  if (film.start === null || mesh.arrangements.length === 0) return;
  if (source.isLive) runFilm(time);
  // A replay waits for a slow browser, so that nothing is skipped. A live page has to keep up with the clock.
  player.advance(source.isLive && player.live ? seconds : Math.min(seconds, 0.1));
  const moment = momentAt(player.position);
  story?.show(moment);
  lesson?.follow();
  graph.show(moment);
  if (diagram.width > 0) diagram.show(moment, seconds);
  if (showsTexts) showTexts(moment, time);
}

function runFilm(time) {
  filmed = time;
  if (film.start === null) return;
  for (const cause of film.runTo(time)) {
    const transaction = mesh.transactions.get(cause);
    if (!transaction?.isOld) mesh.colour(transaction);
  }
}

function shootStory() {
  film.shoot();
  for (const transaction of mesh.transactions.values()) if (!transaction.isOld) mesh.colour(transaction);
}

function momentAt(position) {
  const time = film.timeAt(position);
  return { ...view, position, time, wave: view.chosen ?? mesh.waves[lastAt(mesh.waves, time, 'start')] };
}

function showTexts(moment, now) {
  document.body.classList.remove('empty');
  const health = mesh.health(moment.time);
  if (view.node && !health.names.includes(view.node)) select({});
  controls.show(moment, health);
  panel.show(moment);
  showLegend(byId('legend'), legendOf(mesh, moment, health));
  tables.show(moment, health);
  if (source.isLive) film.forgetBefore(mesh.trim(now));
  textsAge = 0;
}

function resize() {
  const palette = readPalette();
  graph.resize(palette);
  diagram.resize(palette);
}
