import {get} from "./api.js";
import {changeButton} from "./change.js";
import {facts, field, fill, h} from "./dom.js";
import {textInput} from "./fields.js";
import {bytes, count, duration, number} from "./format.js";
import {list} from "./list.js";
import {load, redraw} from "./load.js";
import {settingsTable} from "./settings.js";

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

// disk shows a node's disk usage.
function disk({disk_bytes: total, disk_used_bytes: used}) {
  if (!(total > 0)) return "–";
  return h("span.disk", h("meter", {min: 0, max: total, high: total * 0.85, optimum: 0, value: used}), ` ${Math.round(used * 100 / total)}% of ${bytes(total)}`);
}

// showNode shows the configuration of a broker.
function showNode(place, id, signal) {
  document.title = `Node ${id} · odradek`;
  fill(place, h("p.trail", h("a", {href: "#/overview"}, "Overview")), h("h1", `Node ${id}`),
    settingsTable({signal, request: signal => get("node", {id}, signal), only: "Only those that are set", isSet: s => s.source !== "default"}));
}

export function showOverview(place, [node], signal) {
  if (node !== undefined) return showNode(place, node, signal);
  const figures = h("div"), nodes = h("tbody"), quorum = h("tbody"), findings = h("div", {"aria-live": "polite"});
  const elsewhere = h("p", {hidden: true}, "Your permissions may still cover ", h("a", {href: "#/topics"}, "Topics"), " and ", h("a", {href: "#/groups"}, "Groups"), ".");
  let cluster, summary, found = [];

  const drawFigures = () => fill(figures, facts([
    ["State", clusterState(cluster, found)],
    ["Nodes up", `${cluster.nodes.filter(n => n.up).length} of ${cluster.nodes.length}`], ["Topics", number(cluster.topics)], ["Partitions", number(cluster.partitions)],
    ["Without a leader", number(cluster.offline)], ["Under-replicated", number(cluster.lacking)], ["Being moved", cluster.moving > 0 ? h("a", {href: "#/moves"}, number(cluster.moving)) : "0"],
  ]), h("p.note", `Cluster ${cluster.id}`));

  // An examination may take a second or more, as it checks whether groups fall behind.
  const examination = load({
    signal, isSlow: true, everyMs: 4000, content: findings, request: signal => get("findings", {}, signal),
    draw(loaded) {
      found = loaded;
      fill(findings, found.length === 0 ? h("p", h("span.state.good", "No problems found.")) : h("ul.findings", found.map(f => h(`li.${f.urgency}`,
        h("strong", {critical: "Critical", warning: "Warning", advice: "Advice"}[f.urgency]), h("div", h("p", h("bdi", f.finding)), h("p.note", h("bdi", f.remedy)))))));
      if (cluster) redraw(figures, drawFigures);
    },
  });

  const draw = loaded => {
    if (cluster && summary !== summaryOf(loaded)) examination.reload();
    [cluster, summary] = [loaded, summaryOf(loaded)];
    drawFigures();
    fill(nodes, cluster.nodes.map(n => h("tr", {"data-key": n.id}, h("th", {scope: "row"}, n.up && !n.no_broker ? h("a", {href: `#/overview/${n.id}`, title: "Show its configuration"}, `Node ${n.id}`) : `Node ${n.id}`),
      h("td", nodeState(n)), h("td.wide", n.rack || "–"),
      h("td.number", number(n.leaders)), h("td.number", number(n.replicas)), h("td.wide", disk(n)))));
    fill(quorum, cluster.quorum.map(m => h("tr", h("th", {scope: "row"}, m.id < 0 ? "Unknown node" : `Node ${m.id}`), h("td", m.role === "leader" ? h("strong", "leader") : m.role),
      h("td.number", number(m.lag)), h("td.number", lastHeard(m)))));
  };

  const settled = e => {
    elsewhere.hidden = e?.status !== 403;
    if (e) summary = "";
  };

  const content = [figures, h("h2", "Findings"), examination.element,
    h("h2", "Nodes"), h("table.plain", h("thead", h("tr", h("th", "Node"), h("th", "State"), h("th.wide", "Rack"), h("th.number", "Leaders"), h("th.number", "Replicas"), h("th.wide", "Disks"))), nodes),
    h("h2", "Metadata quorum"), h("table.plain", h("thead", h("tr", h("th", "Node"), h("th", "Role"), h("th.number", "Records behind"), h("th.number", "Last heard"))), quorum)];
  fill(place, h("h1", "Overview"),
    load({signal, everyMs: 2000, content, draw, request: signal => get("cluster", {}, signal), settled}).element, elsewhere);
}

const ids = all => all.length > 0 ? all.join(", ") : "–";

export function showMoves(place, _, signal) {
  const moves = list({
    signal, path: "moves", key: m => `${m.topic}/${m.partition}`, everyMs: 2000, none: "No partition is being moved.",
    tools: [changeButton("Move a partition", move), changeButton("Elect preferred leaders", {title: "Elect preferred leaders", request: () => ({kind: "elect leaders"})})],
    columns: [
      {name: "Topic", kind: "main", cell: m => h("bdi", m.topic)},
      {name: "Partition", kind: "number", cell: m => String(m.partition)},
      {name: "To nodes", kind: "when.wide", cell: m => ids(m.to)},
      {name: "Added", kind: "when.wide", cell: m => ids(m.adding)},
      {name: "Removed", kind: "when.wide", cell: m => ids(m.removing)},
      {name: "Copied", kind: "main", cell: m => m.bytes < 0 ? "unknown" : [h("progress.wide", {max: m.bytes, value: m.copied}), ` ${bytes(m.copied)} of ${bytes(m.bytes)}`]},
      {name: "", kind: "tool", cell: m => changeButton("Cancel", {title: "Cancel the move", request: () => ({kind: "move partition", topic: m.topic, partition: m.partition, cancel: true})})},
    ],
  });
  fill(place, h("h1", "Moves"), h("p.note", "Partition reassignments in progress. To drain a node or balance the cluster, use the command line: odradek cluster --help."), moves.element);
}

function move() {
  const topic = textInput("topic"), partition = textInput("partition"), replicas = textInput("replicas", {placeholder: "1, 2, 3"});
  return {
    title: "Move a partition", fields: [field("Topic", topic), field("Partition", partition), field("Target nodes, preferred leader first", replicas)],
    request: () => ({kind: "move partition", topic: topic.value.trim(), partition: partition.value, replicas: replicas.value}),
  };
}
