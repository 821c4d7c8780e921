import {change} from "./change.js";
import {choice, field, h} from "./dom.js";
import {textInput} from "./fields.js";
import {bytes} from "./format.js";

const formats = [["text", "Text"], ["json", "JSON"], ["base64", "Binary, as Base64"], ["null", "null"]];

const requestMax = 4 << 20; // bodyMax in call.go

// checkSize returns the request, or throws if it is too large for the console's server.
function checkSize(request) {
  if (new Blob([JSON.stringify(request)]).size <= requestMax) return request;
  throw new Error(`The console accepts up to ${requestMax >> 20} MiB in a form, whatever the topic's limit is. Write larger records with odradek produce.`);
}

// isEditable reports whether the page has all of a key, value or header as text.
const isEditable = shown => !shown.cut && shown.kind !== "hex";

// headerLine returns the line that represents a header in the form.
const headerLine = ({name, value}) => [name, value].map(shown => isEditable(shown) ? (shown.source ?? shown.text).replace(/[\r\n]+/g, " ") : `(${bytes(shown.bytes)})`).join(": ");

// uneditedHeaders maps the index of each unedited line to the index of its header in the original.
function uneditedHeaders(lines, originalLines) {
  const unused = [...originalLines], indexes = {};
  lines.forEach((line, i) => {
    const at = unused.indexOf(line);
    if (at >= 0) [indexes[i], unused[at]] = [at, null];
  });
  return indexes;
}

// produce opens the form for producing a record. like is a record from the server to prefill it
// with. The server copies the bytes of the parts that are not edited.
export function produce(topic, done, like = undefined) {
  const part = (name, shown, rows, otherwise) => {
    const language = topic.languages[name.toLowerCase()]; // "" without a subject, and undefined if that is not known
    const hasSchema = shown?.schema || shown?.guid;
    const kinds = language !== "" || hasSchema ? [...formats, ["schema", "JSON, written with the topic's latest schema"]] : formats;
    // A text area turns every line break into LF, so only text with one kind of them can be edited.
    const [lineBreak = "\n", otherBreak] = new Set(shown?.kind === "text" ? shown.text.match(/\r\n?|\n/g) : []);
    const opaque = shown && (!isEditable(shown) || otherBreak !== undefined);
    const text = h("textarea", {name: name.toLowerCase(), "aria-label": name, rows, spellcheck: "false", value: opaque ? "" : shown?.source ?? shown?.text ?? ""});
    const is = opaque ? "original" : hasSchema ? "schema" : shown?.kind ?? (language ? "schema" : otherwise);
    const message = h("input", {"aria-label": `Protobuf message of the ${name}`, placeholder: "Protobuf message, if not the schema's first", spellcheck: "false", value: shown?.message ?? ""});
    const adapt = () => {
      text.hidden = kind.value === "null" || kind.value === "original";
      text.dir = kind.value === "text" ? "auto" : "ltr";
      message.hidden = kind.value !== "schema" || (language ?? "PROTOBUF") !== "PROTOBUF";
    };
    const kind = choice({"aria-label": `Format of the ${name}`, onchange: adapt}, opaque ? [["original", "Unchanged"], ...kinds] : kinds, is);
    adapt();
    const state = () => JSON.stringify([kind.value, message.value, text.value]), initial = state();
    const read = () => shown && state() === initial ? {kind: "original"} : {kind: kind.value, text: opaque ? text.value : text.value.replaceAll("\n", lineBreak)};
    return {element: h("fieldset", h("legend", name), kind, message, text), message: () => message.value.trim(), read};
  };
  const key = part("Key", like?.key, "1", "null"), value = part("Value", like?.value, "8", "text");
  const partition = textInput("partition", {placeholder: "any"});
  const originalLines = like?.headers?.map(headerLine) ?? [];
  const headers = h("textarea", {name: "headers", rows: "2", spellcheck: "false", placeholder: "name: value", value: originalLines.join("\n")});
  const lines = () => headers.value.split("\n").filter(line => line.trim() !== "");
  change({
    title: `Produce a record to ${topic.name}`, again: true, done,
    fields: [key.element, value.element, h("fieldset", h("legend", "Headers, one per line"), headers), field("Partition", partition)],
    request: () => checkSize({
      kind: "produce", topic: topic.name, key: key.read(), value: value.read(), partition: partition.value,
      keyMessage: key.message(), valueMessage: value.message(),
      original: like && {partition: like.partition, offset: like.offset, headers: uneditedHeaders(lines(), originalLines)},
      headers: lines(),
    }),
  });
}
