import {changeButton} from "./change.js";
import {choice, field, fill, h} from "./dom.js";
import {textInput} from "./fields.js";
import {searchFilter} from "./filters.js";
import {bytes, number} from "./format.js";
import {list} from "./list.js";

const tabs = {users: ["Users", showUsers], rules: ["ACLs", showRules], quotas: ["Quotas", showQuotas]};

// showAccess shows the tabs for users, ACLs and quotas.
export function showAccess(place, [tab = "users"], signal) {
  const content = h("section", {"aria-label": tabs[tab]?.[0]});
  fill(place, h("h1", "Access"), h("nav.tabs", {"aria-label": "Access sections"}, Object.entries(tabs).map(([path, [title]]) => h("a", {href: `#/access/${path}`, "aria-current": path === tab ? "page" : null}, title))), content);
  tabs[tab]?.[1](content, signal);
}

function showUsers(place, signal) {
  const password = (name = "") => {
    const user = textInput("user", {value: name, required: true, readonly: name !== ""}), secret = h("input", {type: "password", required: true, autocomplete: "new-password"});
    return {title: name ? `Change the password of ${name}` : "Add a user", fields: [field("Name", user), field("Password", secret)], request: () => ({kind: "set password", user: user.value, password: secret.value})};
  };
  fill(place, list({
    signal, path: "users", filters: [searchFilter("Name")], tools: changeButton("Add a user", password), noMatch: "No matching users.",
    key: user => user.name, none: "There are no SCRAM users. Users with PLAIN, certificates or tokens are managed in the nodes' configuration or by an identity provider.",
    columns: [
      {name: "User", kind: "main", cell: user => h("bdi", user.name)},
      {name: "Mechanisms", kind: "main.wide", cell: user => (user.mechanisms ?? []).join(", ")},
      {name: "", kind: "tools", cell: user => [changeButton("Password", () => password(user.name)), " ", changeButton("Delete", {title: "Delete user", request: () => ({kind: "delete user", user: user.name})})]},
    ],
  }).element);
}

const resources = ["topic", "group", "cluster", "transactional id", "delegation token", "user"].map(each => [each.replaceAll(" ", "_"), each]);
const operations = ["all", "read", "write", "create", "delete", "alter", "describe", "cluster action", "describe configs", "alter configs", "idempotent write", "create tokens", "describe tokens"].map(each => [each.replaceAll(" ", "_"), each]);

function showRules(place, signal) {
  const add = () => {
    const principal = textInput("principal", {value: "User:"}), host = textInput("host", {value: "*", required: true});
    const allow = choice({}, [["yes", "allow"], ["", "deny (overrides allow)"]]), operation = choice({}, operations, "read");
    const name = textInput("name", {placeholder: "* for all"}), prefixed = h("input", {type: "checkbox"});
    const nameField = field("Name", name), resource = choice({onchange: () => { nameField.hidden = resource.value === "cluster"; }}, resources);
    return {
      title: "Add an ACL",
      fields: [field("Principal", principal), field("Permission", allow), field("Operation", operation), field("Resource type", resource), nameField, field("Match as a prefix", prefixed), field("Host", host)],
      request: () => ({kind: "add rule", rule: {principal: principal.value.trim(), host: host.value.trim(), allow: allow.value !== "", operation: operation.value, resource: resource.value, name: name.value, prefixed: prefixed.checked}}),
    };
  };
  fill(place, list({
    signal, path: "rules", filters: [searchFilter("Text")], tools: changeButton("Add an ACL", add), noMatch: "No matching ACLs.",
    key: rule => JSON.stringify(rule), none: "There are no ACLs. Super users have full access, and allow.everyone.if.no.acl.found decides for all others.",
    columns: [
      {name: "Principal", kind: "main", sort: "principal", cell: rule => h("bdi", rule.principal)},
      {name: "Effect", kind: "short", cell: rule => rule.allow ? "allow" : h("strong.deny", "deny")},
      {name: "Operation", kind: "word.slim", cell: rule => rule.operation},
      {name: "Resource", kind: "main", sort: "name", cell: rule => [`${rule.resource} ${rule.prefixed ? "with the prefix " : ""}`, h("bdi", rule.resource === "cluster" ? "" : rule.name)]},
      {name: "Host", kind: "word.wide", cell: rule => rule.host === "*" ? "any" : rule.host},
      {name: "", kind: "tool", cell: rule => changeButton("Delete", {title: "Delete an ACL", request: () => ({kind: "delete rule", rule: {...rule, operation: rule.operation.replaceAll(" ", "_"), resource: rule.resource.replaceAll(" ", "_")}})})},
    ],
  }).element);
}

// limits holds the label and the formatter of each quota key.
const limits = {
  producer_byte_rate: ["Produce", n => `${bytes(n)}/s`], consumer_byte_rate: ["Consume", n => `${bytes(n)}/s`], request_percentage: ["Request time", n => `${number(n)}%`],
  controller_mutation_rate: ["Partition changes", n => `${number(n)}/s`], connection_creation_rate: ["New connections", n => `${number(n)}/s`],
};
const entityName = all => all.map(({type, name}) => name === null ? `every ${type} without a quota of its own` : `${type} ${name}`).join(", ");

function showQuotas(place, signal) {
  const set = quota => {
    const kind = choice({}, [["user", "user"], ["client-id", "client ID"], ["ip", "IP address"]]), name = h("input", {spellcheck: "false", placeholder: "empty for the default quota"});
    const inputs = Object.entries(limits).map(([key, [text]]) => [key, text, textInput(key, {placeholder: "no limit", value: quota?.limits[key] ?? ""})]);
    const units = {producer_byte_rate: ", bytes per second", consumer_byte_rate: ", bytes per second", request_percentage: ", percent of a thread", controller_mutation_rate: ", partitions per second", connection_creation_rate: ", per second (IP addresses only)"};
    return {
      title: quota ? `Change the quota of ${entityName(quota.for)}` : "Set a quota",
      fields: [!quota && [field("Entity type", kind), field("Name", name)], inputs.map(([key, text, input]) => field(text + units[key], input))],
      request: () => ({
        kind: "set quota", for: quota?.for ?? [{type: kind.value, name: name.value.trim() || null}],
        limits: Object.fromEntries(inputs.filter(([key, , input]) => input.value !== String(quota?.limits[key] ?? "")).map(([key, , input]) => [key, input.value])),
      }),
    };
  };
  fill(place, list({
    signal, path: "quotas", filters: [searchFilter("Name")], tools: changeButton("Set a quota", set), noMatch: "No matching quotas.",
    key: quota => entityName(quota.for), none: "There are no quotas, so clients are not throttled.",
    columns: [
      {name: "Entity", kind: "main", cell: quota => h("bdi", entityName(quota.for))},
      {name: "Limits per node", kind: "main", cell: quota => Object.entries(quota.limits).map(([key, value]) => limits[key] ? `${limits[key][0].toLowerCase()} ${limits[key][1](value)}` : `${key} ${value}`).join(", ")},
      {name: "", kind: "tool", cell: quota => changeButton("Change", () => set(quota))},
    ],
  }).element);
}
