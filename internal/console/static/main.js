// The page's layout: the logged-in user, the navigation, and the page that the URL selects.

import {showAccess} from "./access.js";
import {get, post} from "./api.js";
import {showClients} from "./clients.js";
import {fill, h} from "./dom.js";
import {showGroups} from "./groups.js";
import {showHistory} from "./history.js";
import {staleNotice} from "./load.js";
import {completeLogin, logIn} from "./login.js";
import {showMoves, showOverview} from "./overview.js";
import {showSchemas} from "./schemas.js";
import {showTopic} from "./topic.js";
import {showTopics} from "./topics.js";

// pages is keyed by the first path segment after #/. Each page receives the element to fill, the
// remaining segments, a signal that aborts when the user leaves the page, and the session.
const pages = {
  overview: {name: "Overview", show: showOverview},
  topics: {name: "Topics", show: (place, rest, ...more) => (rest.length > 0 ? showTopic : showTopics)(place, rest, ...more)},
  groups: {name: "Groups", show: showGroups},
  clients: {name: "Clients", show: showClients},
  schemas: {name: "Schemas", show: showSchemas},
  moves: {name: "Moves", show: showMoves},
  access: {name: "Access", show: showAccess},
  changes: {name: "Changes", show: showHistory},
};

const main = h("main", {id: "main", tabindex: "-1"});
let session, leave = new AbortController();

function frame() {
  const links = Object.entries(pages).map(([path, {name}]) => h("a", {href: `#/${path}`, "data-page": path}, name));
  fill(document.body,
    h("a.skip", {href: "#", onclick: event => { event.preventDefault(); main.focus(); }}, "Skip to the content"),
    h("header.side",
      h("a.brand", {href: "#/"}, h("img", {src: "icon.svg", alt: "", width: "22", height: "22"}), "odradek"),
      h("nav", {"aria-label": "Pages"}, links),
      h("div.who", h("span.name", {title: `odradek ${session.version}`}, session.user === "ANONYMOUS" ? "not logged in" : session.user),
        h("button", {type: "button", onclick: logOut}, session.user === "ANONYMOUS" ? "Log in" : "Log out"))),
    main);
  session.user === "ANONYMOUS" && !session.logins.password && !session.logins.token && document.querySelector(".who").remove();
}

// pathSegments returns the path in the URL fragment.
function pathSegments() {
  const [path] = location.hash.replace(/^#\/?/, "").split("?");
  const plain = part => { try { return decodeURIComponent(part); } catch { return part; } }; // may be malformed
  return path.split("/").filter(part => part !== "").map(plain);
}

function show() {
  leave.abort();
  leave = new AbortController();
  for (const dialog of document.querySelectorAll("dialog")) dialog.close();
  const [name = Object.keys(pages)[0], ...rest] = pathSegments();
  for (const link of document.querySelectorAll("nav a")) {
    if (link.dataset.page === name) link.setAttribute("aria-current", "page");
    else link.removeAttribute("aria-current");
  }
  const page = pages[name];
  document.title = `${rest[0] ?? page?.name ?? "odradek"} · odradek`;
  const place = h("div");
  fill(main, staleNotice, place);
  scrollTo(0, 0);
  if (!page) return fill(place, h("h1", "Page not found"));
  page.show(place, rest, leave.signal, session);
}

async function logOut() {
  try {
    const {address} = await post("logout", {path: location.pathname});
    if (address) return location.assign(address); // the identity provider ends its session too
  } catch (e) {
    if (e.status !== 401) return begin(true, e.message); // 401: the session had already ended
  }
  begin(true);
}

// begin shows the console if the user is logged in or the cluster needs no login. Otherwise it
// shows the login form, with the reason if a session has ended.
async function begin(ask = false, why = "") {
  leave.abort();
  try {
    session = await get("session");
    const {logins} = session;
    if (!session.user && logins.none && !(ask && (logins.password || logins.token))) Object.assign(session, await post("login"), {logins});
  } catch (e) {
    return fill(document.body, h("main.login", h("h1", "odradek"), h("p.problem", {role: "alert"}, e.message), h("button", {type: "button", onclick: () => begin()}, "Try again")));
  }
  if (!session.user) return fill(document.body, logIn(session, why, () => begin()));
  frame();
  show();
}

addEventListener("hashchange", () => session?.user && show());
addEventListener("logged-out", event => {
  if (!session?.user) return; // An earlier response has already given the reason.
  const {user} = session;
  session = undefined;
  begin(user !== "ANONYMOUS", event.detail);
});
addEventListener("keydown", event => {
  if (event.key !== "/" || event.ctrlKey || event.metaKey || event.target.closest("input, textarea, select")) return;
  const search = document.querySelector("main input[type=search]");
  if (search) {
    event.preventDefault();
    search.focus();
  }
});
completeLogin().then(() => begin(), e => begin(true, e.message));
