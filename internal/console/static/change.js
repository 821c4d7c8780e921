// A change goes through a form, a preview and a confirmation. Only the last step modifies anything.

import {post} from "./api.js";
import {busy, showError, fill, h} from "./dom.js";

// change opens the dialog for a change:
//   title    the heading of the form
//   fields   the form's elements; without them, the dialog starts with the preview
//   request  returns the request body for the completed form
//   done     is called after the change is applied
//   again    keeps the form open for another change
export function change({title, fields, request, done, again = false}) {
  const dialog = h("dialog", {onclose: () => dialog.remove()});
  const problem = h("p.problem", {role: "alert", hidden: true});
  const close = () => dialog.close();
  let made = "";

  const form = () => {
    fill(dialog, h("form", {onsubmit: busy(problem, preview)}, h("h2", title), problem, made && h("p.made", {role: "status"}, made), fields,
      h("div.buttons", h("button", {type: "button", onclick: close}, "Cancel"), h("button.primary", "Show what will change"))));
    dialog.querySelector("input, select, textarea")?.focus();
  };

  async function preview() {
    const plan = await post("preview", request());
    const confirm = h(plan.destroys ? "button.danger" : "button.primary", plan.confirm);
    fill(dialog, h("form", {onsubmit: busy(problem, async () => {
      await post("apply", {id: plan.id});
      made = `Done: ${plan.title}.`;
      if (again) form();
      else close();
      done?.();
    })}, h("h2", plan.title), problem, effectsTable(plan.effects), plan.warnings?.map(text => h("p.warning", text)), plan.destroys && h("p.warning", plan.undo ?? "This can't be undone."),
    h("div.buttons", h("button", {type: "button", onclick: close}, "Cancel"), fields && h("button", {type: "button", onclick: form}, "Back"), confirm)));
    confirm.focus();
  }

  document.body.append(dialog);
  dialog.showModal();
  if (fields) return form();
  fill(dialog, h("p.note", "Preparing the preview"));
  preview().catch(e => {
    showError(problem, e);
    fill(dialog, h("h2", title), problem, h("div.buttons", h("button", {type: "button", onclick: close}, "Close")));
  });
}

function effectsTable(effects) {
  if (effects.length === 0) return null;
  const hasBefore = effects.some(e => e.before !== ""), hasAfter = effects.some(e => e.after !== "");
  return h("div.effects", h("table",
    hasBefore && h("thead", h("tr", h("th", ""), h("th", "Before"), hasAfter && h("th", "After"))),
    h("tbody", effects.map(({what, before, after}) => h("tr", h("th", {scope: "row"}, h("bdi", what)),
      hasBefore && h("td", before === "" ? "–" : h("bdi", before)), hasAfter && h("td.then", after === "" ? "removed" : h("bdi", after)))))));
}

// changeButton returns a button that opens the dialog for a change.
export const changeButton = (text, options) => h("button", {type: "button", onclick: () => change(typeof options === "function" ? options() : options)}, text);
