'use strict';

// A run that was saved in the page itself, as the documents of the control API or as the events of a lesson's Tape.
// Nothing can be done to it.

const STEP_APART_MS = 0.01;

class Recording {
  constructor(element) {
    this.isLive = false;
    this.trouble = null;
    this.run = JSON.parse(element.textContent);
    this.steps = readSteps(this.run.steps ?? []);
    const { unreached = [], caveats = [], labelled_unreached: labelledUnreached, labelled_caveats: labelledCaveats } = this.run.status ?? {};
    this.findings = [...unreached, ...caveats];
    this.labelledFindings = (labelledUnreached ?? labelledCaveats) && [...labelledUnreached ?? unreached, ...labelledCaveats ?? caveats];
  }

  subscribe(listener) {
    const { run } = this, held = [];
    this.end = timeOf(run.saved);
    if (run.lesson) { run.lesson.forEach(listener); return; }
    const first = dated([...run.events, ...run.messages]).reduce((time, { at }) => Math.min(time, at), this.end);
    const since = run.since ? timeOf(run.since) : first;        // earlier events say how things were then
    const start = Math.min(since, (this.steps[0]?.time ?? Infinity) - STEP_APART_MS);
    const reports = new Reports((event) => held.push(event));
    reports.past(run, start);
    reports.status(run.status, this.end);
    for (const event of held.sort((a, b) => a.time - b.time)) listener(event);
  }

  advance() { return this.end; }

  async logOf(node) { return (this.run.logs ?? []).filter((line) => line.node === node); }
}

// Gives each step a time of its own. Of steps that share a millisecond the last one gets its events, so that
// no effect is seen before the sentence that tells of it.
function readSteps(written) {
  const steps = written.map(({ time, text }) => ({ time: timeOf(time), text }));
  for (let i = steps.length - 2; i >= 0; i--) steps[i].time = Math.min(steps[i].time, steps[i + 1].time - STEP_APART_MS);
  return steps;
}
