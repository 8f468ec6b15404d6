'use strict';

// The bar at the top, the player's buttons, and the keys.

const STEP_REACH_MS = 60_000;            // how far a step may lead
const CLICKER = { PageUp: 'ArrowLeft', PageDown: 'ArrowRight' };      // what a presenter's remote control sends
const PLAY = 'M5 3v10l8-5z', PAUSE = 'M5 3v10M11 3v10';

// The usual speed is not "1×", because the film stretches some moments and hurries through others.
function speedName(speed) {
  if (speed === 1) return 'auto';
  return speed > 1 ? `${speed}× faster` : `${Math.round(1 / speed)}× slower`;
}

class Controls {
  constructor({ projector, mesh, film, player, view, source, story, lesson, act, select }) {
    Object.assign(this, { mesh, film, player, view, source, story, act, select });
    const commands = {
      send: () => this.#send(), add: () => (mesh.hasRoles ? this.#offerRoles() : act('add', mesh.sites.get(view.node))), heal: () => act('heal'),
      'slow-motion': () => act('slow-motion', { on: byId('slow-motion').ariaPressed !== 'true' }),
      'help-button': () => byId('help').showModal(),
      play: () => (source.isLive || player.playing ? player.toggle() : player.replay()),
      back: () => this.#step(-1), forth: () => this.#step(1), live: () => this.#goLive(),
    };
    for (const [id, run] of Object.entries(commands)) byId(id).addEventListener('click', run);
    byId('speed').append(...SPEEDS.map((speed) => element('option', { value: speed }, speedName(speed))));
    byId('speed').addEventListener('change', ({ target }) => player.setSpeed(Number(target.value)));
    byId('filter').addEventListener('input', ({ target }) => { view.matches = parseFilter(target.value, (name) => [mesh.labelOf(name), mesh.roleOf(name)]); });
    const turn = (direction) => (story ?? lesson)?.turn(direction);
    const arrow = (direction) => ({ shiftKey }) => ((story || lesson?.isOn) && !shiftKey ? turn(direction) : this.#step(direction));
    this.keys = {
      ' ': commands.play, ArrowLeft: arrow(-1), ArrowRight: arrow(1), l: commands.live,
      a: () => turn(0),
      ArrowUp: () => this.#selectNext(-1), ArrowDown: () => this.#selectNext(1),
      t: commands.send, n: commands.add, s: commands['slow-motion'], h: commands.heal,
      r: () => this.#actOnNode('restart'), x: () => this.#actOnNode('kill'),
      p: () => this.#pauseOrResume(), P: () => projector.toggle(),
      Enter: () => view.pointed && select({ message: view.pointed }),
      '/': () => byId('filter').focus(), '?': commands['help-button'], Escape: () => this.#goBack(),
    };
    byId('seek').addEventListener('input', ({ target }) => { player.pause(); player.seek(Number(target.value)); });
    byId('save').addEventListener('click', () => act('save'));
    if (!source.isLive) this.#leaveOutActions();
    document.addEventListener('keydown', (event) => this.#press(event));
  }

  // A recorded mesh cannot be acted on.
  #leaveOutActions() {
    for (const id of ['send', 'add', 'slow-motion', 'heal', 'save', 'live']) byId(id).hidden = true;
    for (const key of ['t', 'n', 's', 'h', 'r', 'x', 'p', 'l']) delete this.keys[key];
    for (const help of document.querySelectorAll('.of-live')) help.remove();
    const { saved, simulated, notes = [] } = this.source.run;
    const origin = simulated ? 'Simulated' : `Recorded ${new Date(saved).toLocaleString('en-GB')}`;
    byId('notes').textContent = [origin, ...notes].join('. ');
    byId('hint').textContent = 'Click a node, a link or a message to read about it.';
  }

  showConnection() {
    const { trouble, silence, findings = [], labelledFindings } = this.source;
    if (silence !== undefined) setText(byId('notes'), silence);      // a recording has notes of its own
    setText(byId('findings'), silence ? '' : (labelledFindings ?? findings).join('\n'));   // they would repeat its reason
    setText(byId('trouble'), trouble ?? '');
    document.body.classList.toggle('lost', trouble !== null);
  }

  show(moment, health) {
    const { position, time } = moment, { player, film } = this;
    this.#showHealth(health, moment);
    if (this.stepped && this.stepped !== position) this.stepped = this.view.pointed = null;
    const slowness = film.slownessAt(position);
    const precise = slowness > 2 ? `.${String(Math.floor((time % 1000) * 100)).padStart(5, '0')}` : '';
    setText(byId('clock'), clockTime(time) + precise);
    setText(byId('pace'), slowness > 2 ? this.#paceAt(position, slowness) : '');
    byId('play').querySelector('path').setAttribute('d', player.playing ? PAUSE : PLAY);
    byId('play').setAttribute('aria-label', player.playing ? 'Pause' : 'Play');
    byId('live').setAttribute('aria-pressed', player.live);
    byId('speed').value = player.speed;
    const seek = byId('seek');
    Object.assign(seek, { min: film.knots[0].position, max: film.end, value: position });
    seek.setAttribute('aria-valuetext', clockTime(time));
  }

  // Beside the button "Live", a factor would read as if the mesh itself were slowed.
  #paceAt(position, slowness) {
    if (!this.source.isLive) return `slowed ${Math.round(slowness).toLocaleString('en')}×`;
    const piece = this.film.stretchedBetween(position, position).at(-1);
    return piece ? `close-up of ${milliseconds(piece.milliseconds)}` : '';
  }

  #showHealth(health, { time, wave }) {
    const { names, slowMotion, faulty, links, verdict } = health;
    const fact = (id, level, text) => {
      byId(id).dataset.level = level;
      setText(byId(id), text);
    };
    const formation = formationOf(this.mesh, { time }, health), agreement = agreementOf(this.mesh, { time, wave }, health);
    fact('formed', formation.level, formation.text);
    fact('converged', agreement.level, agreement.text);
    byId('converged').hidden = !agreement.text || (Boolean(this.story) && verdict.converged === null);
    byId('converged').style.setProperty('--share', agreement.share);
    byId('converged').style.setProperty('--accent', wave ? `var(--wave-${wave.hue})` : '');

    const missed = this.mesh.missedBefore(time, 1000);
    const [region = 'none', ...others] = this.mesh.regions;      // one region gets no map
    const where = region === 'none' || others.length ? '' : ` in ${regionName(region)}`;
    const jobs = names.filter((name) => this.mesh.isJob(name)).length;
    const parts = [count(names.length - jobs, 'node') + where, count(links, 'link') + (links > 0 && names.length > this.mesh.maxUnbundled ? ' in bundles' : '')];
    if (jobs) parts.splice(1, 0, count(jobs, 'job'));
    const rate = this.mesh.trafficAt(time).flows.reduce((sum, flow) => sum + flow.rate, 0);
    if (rate && this.mesh.hasNoPools) parts.push(byteRate(rate));
    if (missed) parts.push(`${count(missed, 'message')} a second not shown`);
    setText(byId('counts'), parts.map((part) => part.replaceAll(' ', '\u00a0')).join('  '));
    this.#speak(verdict.time, time);
    byId('slow-motion').setAttribute('aria-pressed', Boolean(slowMotion));
    setAttribute(byId('add'), 'aria-haspopup', this.mesh.hasRoles ? 'dialog' : 'false');
    byId('heal').disabled = !faulty;
    document.body.classList.toggle('no-pools', this.mesh.hasNoPools);
    document.body.classList.toggle('no-send', this.mesh.cannotSend);
  }

  // Tells a screen reader how the mesh is, once that has settled.
  #speak(since, time) {
    if (time - since > SETTLED_MS) setText(byId('spoken'), `${byId('formed').textContent}, ${byId('converged').textContent}`);
  }

  // Opens a menu below the button. The role of the selected node has the focus, so that Enter adds another like it.
  #offerRoles() {
    const { mesh } = this, menu = byId('roles'), { names } = mesh.arrangements.at(-1);
    const roles = mesh.roles.map((role) => ({ ...role, size: names.filter((name) => mesh.roleOf(name) === role.name).length }));
    // Roles with several nodes come first, because those are the ones that people grow.
    roles.sort((a, b) => (b.size > 1) - (a.size > 1));
    const buttons = roles.map(({ name: role, job, size }) => element('button', { 'data-role': role, onclick: () => this.act('add', { role }) },
      element('b', {}, role), element('small', {}, count(size, job ? 'job' : 'node'))));
    menu.firstChild.replaceChildren(...buttons);
    menu.onkeydown = ({ key, target }) => ({ ArrowDown: target.nextElementSibling, ArrowUp: target.previousElementSibling })[key]?.focus();
    menu.showModal();
    const { left, bottom } = byId('add').getBoundingClientRect();
    menu.style.left = `${within(left, 8, innerWidth - menu.offsetWidth - 8)}px`;
    menu.style.top = `${within(bottom + 6, 8, innerHeight - menu.offsetHeight - 8)}px`;
    buttons.find(({ dataset }) => dataset.role === mesh.roleOf(this.view.node))?.focus();
  }

  // To the selected node or to any, so that waves come from everywhere.
  #send() {
    if (this.mesh.cannotSend) return;
    const { ready } = this.mesh.health(Infinity);
    this.act('send', { node: this.view.node ?? ready[Math.floor(Math.random() * ready.length)] });
  }

  #goLive() {
    this.view.chosen = null;
    if (!this.story) this.player.goLive();
  }

  // To the next moment at which a message leaves or arrives, and points at the message.
  #step(direction) {
    const { mesh, player, film, view } = this, now = player.time;
    let next = null;
    for (const message of mesh.sentBetween(now - STEP_REACH_MS, now + STEP_REACH_MS)) {
      for (const time of [message.time, message.time + message.latencyMs]) {
        const far = (time - now) * direction;
        if (far > 0.001 && !(far >= next?.far)) next = { far, time, message };
      }
    }
    if (!next) return;
    player.pause();
    player.seek(film.positionOf(next.time) + 0.001);
    view.pointed = next.message;
    this.stepped = player.position;
  }

  #selectNext(direction) {
    const names = this.mesh.inOrderOfRoles(this.mesh.arrangements.at(-1).names);
    const i = names.indexOf(this.view.node), first = direction > 0 ? 0 : names.length - 1;
    this.select({ node: names[i < 0 ? first : (i + direction + names.length) % names.length] });
  }

  #actOnNode(verb) {
    if (this.view.node) this.act(verb, { node: this.view.node });
  }

  #pauseOrResume() {
    const { node } = this.view;
    if (node) this.act(this.mesh.nodeAt(node, this.player.time).state === 'paused' ? 'resume' : 'pause', { node });
  }

  #goBack() {
    if (document.activeElement === byId('filter')) byId('filter').blur();
    else if (this.view.node || this.view.link || this.view.message) this.select({});
    else this.#goLive();
  }

  #press(event) {
    if (event.ctrlKey || event.metaKey || event.altKey || document.querySelector('dialog[open]')) return;
    const typing = event.target.closest('input, select');
    const pressing = [' ', 'Enter'].includes(event.key) && event.target.closest('button, [role=button]');
    if (pressing || (typing && event.key !== 'Escape')) return;
    const run = this.keys[(!byId('caption').hidden && CLICKER[event.key]) || event.key];
    if (!run) return;
    event.preventDefault();
    run(event);
  }
}
