"use strict";
// Makes the attempts of the page that loads this file, one after the other, and reports how each ended.
onload = async () => {
  const report = {};
  for (const [name, attempt] of Object.entries(attempts)) {
    try {
      report[name] = await attempt();
    } catch {
      report[name] = "refused";
    }
  }
  await fetch("/report", { method: "POST", body: JSON.stringify(report) });
};
