import {fill, h} from "./dom.js";
import {filterBar, searchFilter} from "./filters.js";
import {load} from "./load.js";

// settingsTable returns a searchable table of the settings that request loads. only is the label of
// a checkbox that keeps just the settings for which isSet is true. tools are shown next to the search
// field, and tool returns the button for a setting.
export function settingsTable({signal, request, only, isSet, tools, tool = () => null}) {
  const bar = filterBar([searchFilter("Key"), {name: "set", label: only, type: "checkbox"}], () => draw(settings), tools);
  const body = h("tbody"), empty = h("p.note.empty", "No matching settings.");
  let settings = [];
  function draw(loaded) {
    const {search = "", set} = bar.values();
    settings = loaded;
    fill(body, settings.filter(s => s.key.includes(search.trim().toLowerCase()) && (!set || isSet(s))).map(s => h("tr", {"data-key": s.key},
      h("td.key", h("strong", s.key), s.doc && h("p.note", s.doc)),
      h("td.value", s.sensitive ? "(hidden)" : s.value === "" ? h("span.note", "empty") : s.value), h("td.wide", isSet(s) ? h("strong", s.source) : s.source),
      h("td.tool", tool(s)))));
    empty.hidden = body.childElementCount > 0;
  }
  const content = [h("table.settings", h("thead", h("tr", h("th", "Key"), h("th", "Value"), h("th.wide", "Set by"), h("th", ""))), body), empty];
  return [bar.element, load({signal, request, content, draw}).element];
}
