// The curve of --why: the share of failing branches by the time at which they start.
function drawWhy(y) {
  if (!run.why) return y;
  const top = heading(`Why: share of branches that fail with ${run.why.kind}`, y) + 10, height = 64;
  const level = share => (top + height - share * height).toFixed(1);
  for (const share of [0, 0.5, 1]) {
    draw("text", {x: gutter - 8, y: Number(level(share)) + 4, class: "small soft", "text-anchor": "end"}, `${share * 100} %`);
    line(gutter, level(share), width - margin, level(share), "grid");
  }
  for (const c of list(run.why.conclusions)) {
    if (c.to > 0) block(c.from, c.to, top - 6, height + 12, "why-rise", "", c.text);
  }
  const points = list(run.why.points).map(p => ({...p, share: p.failed / p.runs}));
  points.slice(1).forEach((b, i) => {
    const a = points[i];
    if (!visible(a.at, b.at)) return;
    const shareAt = t => a.share + (b.share - a.share) * (t - a.at) / (b.at - a.at);
    const from = Math.max(a.at, view.from), to = Math.min(b.at, view.to);
    line(x(from), level(shareAt(from)), x(to), level(shareAt(to)), "why-line");
  });
  for (const p of points.filter(p => visible(p.at, p.at))) {
    line(x(p.at), level(p.low), x(p.at), level(p.high), "why-interval");
    const tip = `${p.failed} of ${p.runs} branches from ${seconds(p.at)} fail\n95 % interval: ${Math.round(p.low * 100)} to ${Math.round(p.high * 100)} %`;
    draw("circle", {cx: x(p.at), cy: level(p.share), r: 3.5, class: "why-point", "data-tip": tip});
  }
  return top + height + 14;
}

document.querySelectorAll("[data-why]").forEach(button => button.addEventListener("click", () => {
  const c = run.why.conclusions[Number(button.dataset.why)];
  setWindow(c.from - 2e6, c.to + 4e6);
  $("timeline").scrollIntoView();
}));
