import {get} from "./api.js";
import {changeButton} from "./change.js";
import {choice, facts, field, fill, h} from "./dom.js";
import {hoursAgo, textInput, timeInput} from "./fields.js";
import {searchFilter} from "./filters.js";
import {duration, number} from "./format.js";
import {list} from "./list.js";
import {load} from "./load.js";
import {table} from "./table.js";
import {linkTo} from "./topics.js";

const link = name => `#/groups/${encodeURIComponent(name)}`;
const stateOf = state => h(`span.state.${{Stable: "good", Empty: "soft"}[state] ?? "unsure"}`, state.replace(/(?<=[a-z])(?=[A-Z])/g, " ").toLowerCase());

function groupList(options) {
  return list({
    ...options, path: "groups", key: group => group.name,
    columns: [
      {name: "Group", kind: "main", cell: group => h("a", {href: link(group.name), title: group.name}, group.name)},
      {name: "Type", kind: "word.wide", sort: "type", cell: group => group.type.toLowerCase()},
      {name: "State", kind: "word", sort: "state", cell: group => stateOf(group.state)},
      {name: "Lag", kind: "number.broad", sort: "lag", cell: group => number(group.lag)},
    ],
  });
}

// showGroupsOf shows the groups that read a topic, with their lag in that topic.
export function showGroupsOf(place, topic, signal) {
  fill(place, groupList({signal, query: {topic: topic.name}, everyMs: 10_000, none: "No group that you may see reads this topic."}).element);
}

export function showGroups(place, [name], signal) {
  if (name !== undefined) return showGroup(place, name, signal);
  fill(place, h("h1", "Groups"), groupList({signal, filters: [searchFilter("Name")], none: "There are no groups that you may see.", noMatch: "No matching groups."}).element);
}

function showGroup(place, name, signal) {
  const figures = h("div"), members = h("tbody"), membersTable = h("section", h("h2", "Members"), h("table.plain", h("thead", h("tr", h("th", "Client"), h("th", "Host"), h("th.number", "Partitions"), h("th.wide", "Member ID"))), members));
  const note = h("p.note"), settings = h("section");
  const partitions = table({
    signal, key: p => `${p.topic}/${p.partition}`,
    columns: [
      {name: "Topic", kind: "main", cell: p => h("a", {href: linkTo(p.topic)}, p.topic)},
      {name: "Partition", kind: "number", cell: p => String(p.partition)},
      {name: "Next offset", kind: "number", cell: p => h("a", {href: `${linkTo(p.topic)}?from=offset&offset=${p.current}&partition=${p.partition}`, title: "Show the records from this offset"}, number(p.current))},
      {name: "End offset", kind: "number.wide", cell: p => number(p.end)},
      {name: "Lag", kind: "number", cell: p => number(p.lag)},
      {name: "Time lag", kind: "number.wide", cell: p => duration(p.behind)},
      {name: "Consumer", kind: "word.wide", cell: p => p.member || h("span.note", "none")},
      {name: "", kind: "short.wide", cell: p => p.lag > 0 && p.current >= 0 ? changeButton("Skip", () => setOffsets(name, p)) : ""},
    ],
  });
  const draw = group => {
    fill(figures, facts([
      ["State", stateOf(group.state)], ["Type", group.type.toLowerCase()], ["Members", number(group.members.length)], ["Lag", number(group.lag)],
      ["Time lag", duration(group.behind)], ["Coordinator", group.coordinator], ["Assignor", group.assignor || null],
    ]), (group.blocked ?? []).map(reason => h("p.problem", reason)));
    fill(settings, group.settings ? [h("h2", "Settings"), h("table.plain", h("thead", h("tr", h("th", "Key"), h("th", "Value"))),
      h("tbody", Object.entries(group.settings).map(([key, value]) => h("tr", h("td", key), h("td", h("bdi", value))))))] : []);
    partitions.set(group.partitions);
    note.textContent = group.total === 0 ? "The group has no offsets and no assigned partitions."
      : group.total > group.partitions.length ? `These ${number(group.partitions.length)} of ${number(group.total)} partitions are the furthest behind.` : "";
    membersTable.hidden = group.members.length === 0;
    fill(members, group.members.map(m => h("tr", h("td", h("bdi", m.client)), h("td", m.host), h("td.number", number(m.partitions)), h("td.wide", h("bdi", m.id)))));
  };
  const tools = h("div.bar", changeButton("Set offsets", () => setOffsets(name)), changeButton("Delete group", {
    title: "Delete group", request: () => ({kind: "delete group", group: name}), done: () => { location.hash = "#/groups"; },
  }));
  const content = [figures, tools, h("h2", "Partitions"), partitions.element, note, membersTable, settings];
  fill(place, h("p.trail", h("a", {href: "#/groups"}, "Groups")), h("h1.name", name),
    load({signal, request: signal => get("group", {name}, signal), content, draw}).element);
}

// setOffsets returns the form that moves a group's offsets. Given the row of a partition, the form
// starts out skipping its next record.
function setOffsets(group, row) {
  const topic = textInput("topic", {placeholder: "all topics with offsets", value: row?.topic});
  const partitions = textInput("partitions", {placeholder: "all partitions", value: row?.partition});
  const to = choice({onchange: adapt}, [["earliest", "the first record"], ["latest", "the end, for new records only"], ["time", "a time"], ["offset", "an offset"], ["shift", "the current offset plus a number"], ["skip", "the record after the next one"]], row && "skip");
  const offset = textInput("offset"), moment = timeInput("time", hoursAgo(1));
  const offsetField = field("Number", offset), momentField = field(moment.label, moment.input);
  function adapt() {
    offsetField.hidden = to.value !== "offset" && to.value !== "shift";
    momentField.hidden = to.value !== "time";
  }
  adapt();
  return {
    title: `Set offsets of group ${group}`, fields: [field("Topic", topic), field("Partitions", partitions), field("Resume at", to), offsetField, momentField],
    request: () => ({kind: "set offsets", group, topic: topic.value.trim(), partitions: partitions.value, to: to.value, offset: offset.value, time: moment.read()}),
  };
}
