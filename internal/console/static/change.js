// A change goes through a form, a preview and a confirmation. Only the last step modifies anything.

import {post} from "./api.js";
import {field, fill, h} from "./dom.js";
import {submitting} from "./fields.js";

// change opens the dialog for a change:
//   title    the heading of the form
//   fields   the form's elements; without them, the dialog starts with the preview
//   request  returns the request body for the completed form
//   done     is called after the change is applied; the page's values are refreshed in any case
//   again    keeps the form open for another change
export function change({title, fields, request, done, again = false}) {
  const dialog = h("dialog", {onclose: () => dialog.remove()});
  const close = () => dialog.close();
  let made = "";

  const form = () => {
    fill(dialog, h("form", {onsubmit: submitting(preview)}, h("h2", title), made && h("p.made", {role: "status"}, made), fields,
      h("div.buttons.pinned", h("button", {type: "button", onclick: close}, "Cancel"), h("button.primary", "Show what will change"))));
    dialog.querySelector("input, select, textarea")?.focus();
  };

  async function preview() {
    const plan = await post("preview", request());
    const heading = h("h2", {tabindex: "-1"}, plan.title);
    const {confirm, typed} = confirmation(plan);
    const apply = async () => {
      await post("apply", {id: plan.id, topic: typed?.value.trim()}).catch(e => {
        if (e.status === 0 || e.status === 504) e.message += " The change may or may not have been made.";
        throw e;
      });
      made = `Done: ${plan.title}.`;
      if (again) form();
      else close();
      done?.();
      dispatchEvent(new Event("changed"));
    };
    const back = h("button", {type: "button", onclick: fields ? form : submitting(preview)}, fields ? "Back" : "Preview again");
    fill(dialog, h("form", {onsubmit: submitting(apply)},
      heading, effectsTable(plan.effects), plan.warnings?.map(text => h("p.warning", text)),
      plan.destroys && h("p.warning", plan.undo ?? "This can't be undone."),
      typed && field(`To confirm, type the topic's name: ${plan.topic}`, typed),
      h("div.buttons", h("button", {type: "button", onclick: close}, "Cancel"), back, confirm)));
    (typed ?? heading).focus(); // Never the button, which a second Enter would press.
  }

  document.body.append(dialog);
  dialog.showModal();
  if (fields) return form();
  fill(dialog, h("p.note", "Preparing the preview"));
  preview().catch(e => {
    fill(dialog, h("h2", title), h("p.problem", {role: "alert"}, e.message), h("div.buttons", h("button", {type: "button", onclick: close}, "Close")));
  });
}

// armingMs outlasts a double-click, whose second click could otherwise hit the confirmation.
const armingMs = 600;

/**
 * confirmation returns the button that applies a preview, and the input for a topic's name if the change needs one.
 * @param {{confirm: string, destroys?: boolean, topic?: string}} plan
 * @returns {{confirm: HTMLButtonElement, typed: HTMLInputElement | undefined}}
 */
function confirmation(plan) {
  let armed = false;
  const update = () => { confirm.disabled = !armed || typed !== undefined && typed.value.trim() !== plan.topic; };
  const confirm = h(plan.destroys ? "button.danger" : "button.primary", {disabled: true}, plan.confirm);
  const typed = plan.topic ? h("input", {autocomplete: "off", spellcheck: "false", oninput: update}) : undefined;
  setTimeout(() => {
    armed = true;
    update();
  }, armingMs);
  return {confirm, typed};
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
