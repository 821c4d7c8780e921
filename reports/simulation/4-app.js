// The lanes of a user's program: its instances, and the owners and offsets of its groups' partitions.
const app = run.app || {};
const instanceNames = list(app.instances).map(m => m.name);
const colorOf = machine => "owner owner-" + Math.max(instanceNames.indexOf(machine), 0) % 6;
const until = span => span.to === never ? run.length : span.to;

// Overlapping spans are packed once, so that rows do not move while zooming.
function packRows(all, minimum) {
  const spans = list(all).map(item => ({item, from: item.from, to: Math.max(until(item), item.from + minimum)}));
  return {spans, count: pack(spans, 0, 6)};
}
const machineFaults = new Map([...list(app.instances), ...list(app.brokers)].map(m => [m, packRows(m.faults, run.length / 500)]));
const ownerRows = new Map(list(app.consumed).map(c => [c, packRows(c.owners, 0)]));

function drawApp(y) {
  if (instanceNames.length) {
    y = heading("Instances: processes and faults", y) + 4;
    for (const m of app.instances) y = drawMachine(m, y);
  }
  list(app.consumed).forEach((c, i, all) => {
    if (i === 0 || all[i - 1].group !== c.group) y = heading(`Group ${c.group}: owners and committed offsets`, y) + 4;
    y = drawConsumed(c, y);
  });
  return y;
}

// drawObservedCluster draws the brokers of a run that has no details about them.
function drawObservedCluster(y) {
  if (list(app.brokers).length) {
    y = heading("Brokers: faults", y) + 4;
    for (const m of app.brokers) y = drawMachine(m, y);
  }
  if (list(app.leaders).length) y = heading("Partitions: leaders", y) + 4;
  for (const lane of list(app.leaders)) {
    name(lane.name, y + 10);
    for (const s of list(lane.spans)) {
      const tip = `${lane.name}: ${s.name ? "led by " + s.name : "no leader"}\n${seconds(s.from)} to ${seconds(until(s))}`;
      block(s.from, until(s), y, 13, s.name ? "controller" : "nobody", s.name || "no leader", tip);
    }
    y += 18;
  }
  return y;
}

function drawMachine(m, y) {
  name(m.name, y + 10);
  for (const life of list(m.lives)) {
    block(life.from, until(life), y, 11, colorOf(m.name), "", `${m.name} runs\n${seconds(life.from)} to ${seconds(until(life))}${life.name ? "\nthen: " + life.name : ""}`);
    if (life.to !== never && visible(life.to, life.to)) {
      draw("rect", {x: x(life.to) - 1, y: y - 1, width: 2.5, height: 13, class: "exit", "data-tip": `${m.name} at ${seconds(life.to)}: ${life.name}`});
    }
  }
  const {spans, count} = machineFaults.get(m), top = list(m.lives).length ? y + 14 : y;
  for (const {item: f, row} of spans) {
    const tip = `${f.words}\n${seconds(f.from)}${f.to > f.from ? " to " + seconds(f.to) : ""}`;
    block(f.from, f.to, top + row * 14, 12, "fault " + f.class, [`${glyphs[f.class]} ${f.kind}`, f.kind, glyphs[f.class]], tip);
  }
  return Math.max(top + count * 14, y + 12) + 6;
}

function drawConsumed(c, y) {
  name(c.partition, y + 10, "title");
  const {spans, count} = ownerRows.get(c);
  for (const {item: s, row} of spans) {
    block(s.from, until(s), y + row * 13, 12, colorOf(s.name), [s.name, s.name.replace(/.*-/, "")], `${s.name} owns ${c.partition} in ${c.group}\n${seconds(s.from)} to ${seconds(until(s))}`);
  }
  y += Math.max(count, 1) * 13 + 3;
  return drawOffsets(c, y, 36) + 10;
}

const offsetAt = (points, t) => list(points).findLast(p => p.t <= t)?.o;

// drawOffsets draws the committed offset below the log end. The scale covers the visible offsets.
function drawOffsets(c, y, height) {
  const inView = points => [{t: view.from, o: offsetAt(points, view.from)}, ...list(points).filter(p => p.t > view.from && p.t <= view.to)].filter(p => p.o !== undefined);
  const curves = {"log-end": inView(c.logEnd), committed: inView(c.committed)};
  const offsets = Object.values(curves).flat().map(p => p.o);
  if (offsets.length === 0) offsets.push(0);
  const low = Math.min(...offsets), high = Math.max(low + 1, ...offsets);
  const level = o => (y + height - (o - low) / (high - low) * height).toFixed(1);
  draw("text", {x: gutter - 6, y: y + 8, class: "small soft", "text-anchor": "end"}, high);
  draw("text", {x: gutter - 6, y: y + height, class: "small soft", "text-anchor": "end"}, low);
  line(gutter, y + height, width - margin, y + height, "grid");
  for (const [kind, points] of Object.entries(curves)) {
    const d = points.map((p, i) => i ? `H${edge(p.t).toFixed(1)}V${level(p.o)}` : `M${edge(p.t).toFixed(1)} ${level(p.o)}`).join("");
    if (d) draw("path", {d: `${d}H${width - margin}`, class: kind});
  }
  const area = draw("rect", {x: gutter, y, width: width - gutter - margin, height, class: "ground", "data-tip": ""});
  area.addEventListener("pointermove", e => {
    const t = timeAt(pointer(e).px);
    area.dataset.tip = `${c.partition} in ${c.group} at ${seconds(t)}\ncommitted offset ${offsetAt(c.committed, t) ?? "none"}, log end ${offsetAt(c.logEnd, t) ?? "unknown"}`;
  });
  return y + height;
}

// drawStory marks the steps of the followed record, and those of the selected violation's record.
function drawStory(y) {
  const stories = [];
  if (run.story) stories.push(["followed", run.story.steps]);
  const v = violations[aimed] || violations.find(each => each.advice || list(each.evidence).length);
  if (run.app && v) stories.push(["first bad record", v.evidence]);
  for (const [title, steps] of stories) {
    if (list(steps).length === 0) continue;
    name(title, y + 12, "soft");
    line(gutter, y + 8, width - margin, y + 8, "grid");
    for (const s of steps) {
      if (visible(s.at, s.at)) draw("circle", {cx: x(s.at), cy: y + 8, r: 4, class: s.fault ? "step fault-step" : "step", "data-tip": `${seconds(s.at)} ${s.who}\n${s.words}`});
    }
    y += 18;
  }
  return y;
}
