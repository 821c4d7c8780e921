import {get} from "./api.js";
import {changeButton} from "./change.js";
import {choice, copyButton, facts, field, fill, h} from "./dom.js";
import {searchFilter} from "./filters.js";
import {list} from "./list.js";
import {load} from "./load.js";

const link = name => `#/schemas/${encodeURIComponent(name)}`;
const levels = ["BACKWARD", "BACKWARD_TRANSITIVE", "FORWARD", "FORWARD_TRANSITIVE", "FULL", "FULL_TRANSITIVE", "NONE"].map(each => [each, each]);

export function showSchemas(place, [name], signal, session) {
  if (!session.schemas) return fill(place, h("h1", "Schemas"), h("p", "This node has no schema registry. Start it with --schema-registry, or open the page of a node that has one."));
  if (name !== undefined) return showSubject(place, name, signal);
  fill(place, h("h1", "Schemas"), list({
    signal, path: "subjects", filters: [searchFilter("Subject")], tools: changeButton("Register a schema", register),
    key: subject => subject, none: "There are no subjects that you may see.", noMatch: "No matching subjects.",
    columns: [{name: "Subject", kind: "main", cell: subject => h("a", {href: link(subject)}, subject)}],
  }).element);
}

function showSubject(place, name, signal) {
  const content = h("div");
  let latest, shown, against;
  const show = subject => {
    const chosen = latest === subject.versions[0].version ? [shown.value, against.value] : []; // unless there is a new version
    latest = subject.versions[0].version;
    const versions = subject.versions.map(v => [String(v.version), `Version ${v.version}`]);
    const of = number => subject.versions.find(v => String(v.version) === number);
    shown = choice({onchange: draw}, versions, chosen[0]);
    against = choice({onchange: draw}, [["", "nothing"], ...versions], chosen[1] ?? versions[1]?.[0]);
    const text = h("pre.schema", {tabindex: "0"}), about = h("div");
    function draw() {
      const v = of(shown.value), other = of(against.value);
      fill(about, facts([["Type", v.schemaType], ["ID", String(v.id)], ["Compatibility", subject.level || "unknown"], ["References", v.references?.length > 0 ? v.references.map(r => `${r.subject} ${r.version}`).join(", ") : null]]));
      fill(text, other && other !== v ? difference(other.schema.split("\n"), v.schema.split("\n")) : v.schema);
    }
    draw();
    fill(content, about,
      h("div.bar", field("Show", shown), field("Compared with", against), h("span.end", copyButton(() => of(shown.value).schema), " ",
        changeButton("New version", () => register(name, subject.versions[0])), " ", changeButton("Compatibility", () => compatibility(name, subject.level)), " ",
        changeButton("Delete", {title: "Delete subject", request: () => ({kind: "delete subject", subject: name}), done: () => { location.hash = "#/schemas"; }}))),
      text);
  };
  fill(place, h("p.trail", h("a", {href: "#/schemas"}, "Schemas")), h("h1.name", name),
    load({signal, request: signal => get("subject", {name}, signal), content, draw: show, everyMs: 10_000}).element);
}

function register(name = "", last = undefined) {
  const subject = h("input", {name: "subject", value: name, required: true, spellcheck: "false", placeholder: "TOPIC-value", readonly: name !== ""});
  const type = choice({}, [["AVRO", "Avro"], ["JSON", "JSON Schema"], ["PROTOBUF", "Protobuf"]], last?.schemaType);
  const schema = h("textarea", {name: "schema", rows: "14", required: true, spellcheck: "false", value: last?.schema ?? ""});
  const references = h("textarea", {name: "references", rows: "2", spellcheck: "false", placeholder: "money.proto=money:1", value: last?.references?.map(r => `${r.name}=${r.subject}:${r.version}`).join("\n") ?? ""});
  return {
    title: name ? `New version of ${name}` : "Register a schema", fields: [field("Subject", subject), field("Type", type), field("Schema", schema), field("References, one NAME=SUBJECT:VERSION per line", references)],
    request: () => ({kind: "register schema", subject: subject.value.trim(), type: type.value, schema: schema.value, references: references.value}),
  };
}

function compatibility(subject, now) {
  const level = choice({}, levels, now);
  return {title: `Compatibility of ${subject}`, fields: [field("Compatibility level", level)], request: () => ({kind: "set compatibility", subject, level: level.value})};
}

const linesMax = 3000; // per text; longer ones take too long to compare

// difference returns a line diff from a to b, based on their longest common subsequence.
function difference(a, b) {
  if (a.length > linesMax || b.length > linesMax) return b.join("\n");
  const common = Array.from({length: a.length + 1}, () => new Uint16Array(b.length + 1));
  for (let i = a.length - 1; i >= 0; i--)
    for (let j = b.length - 1; j >= 0; j--) common[i][j] = a[i] === b[j] ? common[i + 1][j + 1] + 1 : Math.max(common[i + 1][j], common[i][j + 1]);
  const lines = [];
  let i = 0, j = 0;
  while (i < a.length || j < b.length) {
    if (i < a.length && j < b.length && a[i] === b[j]) { lines.push(`  ${a[i]}\n`); i++; j++; }
    else if (i < a.length && (j === b.length || common[i + 1][j] >= common[i][j + 1])) lines.push(h("del", `- ${a[i++]}\n`));
    else lines.push(h("ins", `+ ${b[j++]}\n`));
  }
  return lines;
}
