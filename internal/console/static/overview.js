import {get} from "./api.js";
import {changeButton} from "./change.js";
import {showError, facts, field, fill, h} from "./dom.js";
import {textInput} from "./fields.js";
import {bytes, count, duration, number} from "./format.js";
import {settingsTable} from "./settings.js";
import {every} from "./topics.js";

function nodeState(n) {
  if (n.no_broker) return h("span.state.bad", n.quorum ? "no broker role" : "unregistered");
  if (n.unhealthy) return h("span.state.bad", n.unhealthy.replace("_", " "));
  if (!n.up) return h("span.state.bad", n.unreachable ? "unreachable" : "down");
  return n.cordoned ? h("span.state.unsure", n.replicas === 0 ? "drained" : "cordoned") : h("span.state.good", "up");
}

// clusterState summarizes a cluster and its findings as the most severe state that applies.
function clusterState(cluster, findings) {
  if (cluster.controller < 0) return h("span.state.bad", cluster.quorum_lost ? "metadata quorum lost" : "no active controller");
  if (cluster.offline > 0) return h("span.state.bad", `${count(cluster.offline, "partition")} without a leader`);
  if (findings.some(f => f.urgency === "critical")) return h("span.state.bad", "critical findings");
  const complete = cluster.lacking === 0 && cluster.nodes.every(n => n.up && !n.unhealthy) && !cluster.quorum.some(m => m.unreachable);
  return complete ? h("span.state.good", "healthy") : h("span.state.unsure", "next failure may stop clients");
}

const lastHeard = m => m.unreachable ? h("span.state.bad", "unreachable") : m.role === "leader" ? "now" : m.silent < 0 ? "–" : m.silent < 2000 ? "now" : duration(m.silent);

// summaryOf changes whenever the findings are likely to.
const summaryOf = c => JSON.stringify([c.controller, c.offline, c.lacking, c.moving, c.partitions, c.nodes.map(n => [n.id, n.up, n.unhealthy, n.cordoned]), c.quorum.map(m => m.unreachable)]);

// Intervals in milliseconds. The overview is polled every pollInterval, and its state is unknown
// once a response takes pollTimeout. Findings are refreshed when the overview changes, and
// otherwise after examineInterval or four times the duration of the last examination, so that a
// large cluster isn't kept busy.
const pollInterval = 2000, pollTimeout = 10_000, examineInterval = 4000, examineTimeout = 60_000;

// getWithin is get with a time limit, as a hung node never responds.
const getWithin = (path, ms, signal) => get(path, {}, AbortSignal.any([signal, AbortSignal.timeout(ms)]));

// disk shows a node's disk usage.
function disk({disk_bytes: total, disk_used_bytes: used}) {
  if (!(total > 0)) return "–";
  return h("span.disk", h("meter", {min: 0, max: total, high: total * 0.85, optimum: 0, value: used}), ` ${Math.round(used * 100 / total)}% of ${bytes(total)}`);
}

// showNode shows the configuration of a broker.
async function showNode(place, id, signal) {
  const content = h("section", {"aria-label": "Configuration"});
  fill(place, h("p.trail", h("a", {href: "#/overview"}, "Overview")), h("h1", `Node ${id}`), content);
  document.title = `Node ${id} · odradek`;
  try {
    fill(content, settingsTable(await get("node", {id}, signal), "Only those that are set", s => s.source !== "default"));
  } catch (e) {
    if (e.name !== "AbortError") fill(content, h("p.problem", {role: "alert"}, e.message));
  }
}

export function showOverview(place, [node], signal) {
  if (node !== undefined) return showNode(place, node, signal);
  const figures = h("div"), nodes = h("tbody"), quorum = h("tbody"), findings = h("section", {"aria-live": "polite"}, h("p.note", "Looking for problems"));
  const problem = h("p.problem", {role: "alert", hidden: true});
  let forbidden = false, cluster = null, found = [], summary = "", examining = false, examineAt = 0;

  // fail removes everything that is no longer known to be true.
  const fail = e => {
    if (signal.aborted) return;
    forbidden = e.status === 403;
    if (forbidden) return fill(place, h("h1", "Overview"), h("p", "You may not see the nodes of this cluster. Your permissions may still cover ", h("a", {href: "#/topics"}, "Topics"), " and ", h("a", {href: "#/groups"}, "Groups"), "."));
    cluster = null, found = [], summary = "";
    showError(problem, e);
    fill(figures, facts([["State", h("span.state.bad", "unknown")]]));
    fill(findings, h("p.note", "Unknown until the node responds again."));
    fill(nodes);
    fill(quorum);
  };

  const draw = () => {
    fill(figures, facts([
      ["State", clusterState(cluster, found)],
      ["Nodes up", `${cluster.nodes.filter(n => n.up).length} of ${cluster.nodes.length}`], ["Topics", number(cluster.topics)], ["Partitions", number(cluster.partitions)],
      ["Under-replicated", number(cluster.lacking)], ["Being moved", cluster.moving > 0 ? h("a", {href: "#/moves"}, number(cluster.moving)) : "0"],
    ]), h("p.note", `Cluster ${cluster.id}`));
    const focused = nodes.contains(document.activeElement) && document.activeElement.hash;
    fill(nodes, cluster.nodes.map(n => h("tr", h("th", {scope: "row"}, n.up && !n.no_broker ? h("a", {href: `#/overview/${n.id}`, title: "Show its configuration"}, `Node ${n.id}`) : `Node ${n.id}`),
      h("td", nodeState(n)), h("td.wide", n.rack || "–"),
      h("td.number", number(n.leaders)), h("td.number", number(n.replicas)), h("td.wide", disk(n)))));
    if (focused) nodes.querySelector(`a[href="${focused}"]`)?.focus();
    fill(quorum, cluster.quorum.map(m => h("tr", h("th", {scope: "row"}, m.id < 0 ? "Unknown node" : `Node ${m.id}`), h("td", m.role === "leader" ? h("strong", "leader") : m.role),
      h("td.number", number(m.lag)), h("td.number", lastHeard(m)))));
  };

  const refresh = async () => {
    if (forbidden) return;
    cluster = await getWithin("cluster", pollTimeout, signal);
    problem.hidden = true;
    if (summary !== summaryOf(cluster)) summary = summaryOf(cluster), examineAt = 0;
    draw();
    if (!examining && Date.now() >= examineAt) examine();
  };

  // examine may take a second or more, as it checks whether groups fall behind.
  const examine = async () => {
    const started = Date.now(), examined = summary;
    examining = true;
    let shown;
    try {
      found = await getWithin("findings", examineTimeout, signal);
      shown = found.length === 0 ? h("p", h("span.state.good", "No problems found.")) : h("ul.findings", found.map(f => h(`li.${f.urgency}`,
        h("strong", {critical: "Critical", warning: "Warning", advice: "Advice"}[f.urgency]), h("div", h("p", h("bdi", f.finding)), h("p.note", h("bdi", f.remedy))))));
    } catch (e) {
      found = [], shown = h("p.note", e.message);
    }
    examining = false;
    if (!cluster || signal.aborted) return;
    if (examined === summary) examineAt = Date.now() + Math.max(examineInterval, 4 * (Date.now() - started));
    if (shown.textContent !== findings.textContent) fill(findings, shown); // Screen readers announce every change.
    draw();
  };

  fill(place, h("h1", "Overview"), problem, figures,
    h("h2", "Findings"), findings,
    h("h2", "Nodes"), h("table.plain", h("thead", h("tr", h("th", "Node"), h("th", "State"), h("th.wide", "Rack"), h("th.number", "Leaders"), h("th.number", "Replicas"), h("th.wide", "Disks"))), nodes),
    h("h2", "Metadata quorum"), h("table.plain", h("thead", h("tr", h("th", "Node"), h("th", "Role"), h("th.number", "Records behind"), h("th.number", "Last heard"))), quorum));
  refresh().catch(fail);
  every(pollInterval, () => refresh().catch(fail), signal);
}

const ids = all => all.length > 0 ? all.join(", ") : "–";

export function showMoves(place, _, signal) {
  const rows = h("tbody"), none = h("p.note"), problem = h("p.problem", {role: "alert", hidden: true});
  const refresh = async () => {
    const {rows: moves, total} = await get("moves", {}, signal);
    none.textContent = total === 0 ? "No partition is being moved." : total > moves.length ? `The first ${number(moves.length)} of ${number(total)}.` : "";
    list.hidden = total === 0;
    fill(rows, moves.map(m => h("tr", h("th", {scope: "row"}, h("bdi", m.topic)), h("td.number", String(m.partition)), h("td", ids(m.to)), h("td.wide", ids(m.adding)), h("td.wide", ids(m.removing)),
      h("td", m.bytes > 0 ? [h("progress", {max: m.bytes, value: m.copied}), ` ${bytes(m.copied)} of ${bytes(m.bytes)}`] : "–"),
      h("td.tool", changeButton("Cancel", {title: "Cancel the move", request: () => ({kind: "move partition", topic: m.topic, partition: m.partition, cancel: true}), done: refresh})))));
  };
  const list = h("table.plain", {hidden: true}, h("thead", h("tr", h("th", "Topic"), h("th.number", "Partition"), h("th", "To nodes"), h("th.wide", "Added"), h("th.wide", "Removed"), h("th", "Copied"), h("th", ""))), rows);
  const fail = e => { if (e.name !== "AbortError") showError(problem, e); };
  fill(place, h("h1", "Moves"), h("p.note", "Partition reassignments in progress. To drain a node or balance the cluster, use the command line: odradek cluster --help."),
    h("div.bar", changeButton("Move a partition", () => move(refresh)), changeButton("Elect preferred leaders", {title: "Elect preferred leaders", request: () => ({kind: "elect leaders"}), done: refresh})),
    problem, list, none);
  refresh().catch(fail);
  every(2000, () => refresh().catch(fail), signal);
}

function move(done) {
  const topic = textInput("topic"), partition = textInput("partition"), replicas = textInput("replicas", {placeholder: "1, 2, 3"});
  return {
    title: "Move a partition", done, fields: [field("Topic", topic), field("Partition", partition), field("Target nodes, preferred leader first", replicas)],
    request: () => ({kind: "move partition", topic: topic.value.trim(), partition: partition.value, replicas: replicas.value}),
  };
}
