// Requests to the console's own server, which talks to the cluster as the user who is logged in.

// Problem is an answer that says why there is no other.
class Problem extends Error {
  constructor(text, status) {
    super(text);
    this.status = status;
  }
}

async function ask(path, options) {
  let response;
  try {
    response = await fetch(`api/${path}`, options);
  } catch (e) {
    if (e.name === "AbortError") throw e;
    throw new Problem(e.name === "TimeoutError" ? "The node does not respond." : "The node can't be reached.", 0);
  }
  if (response.ok) return response;
  const text = await response.json().then(answer => answer.error, () => `The node answers with HTTP ${response.status}.`);
  if (response.status === 401 && path !== "login") window.dispatchEvent(new CustomEvent("logged-out", {detail: text}));
  throw new Problem(text, response.status);
}

// get asks for something. Parameters that are empty or false are left out.
export async function get(path, parameters = {}, signal = undefined) {
  const given = Object.entries(parameters).filter(([, value]) => value !== "" && value !== false && value !== null && value !== undefined);
  const query = new URLSearchParams(given.map(([name, value]) => [name, value === true ? "1" : value]));
  return (await ask(`${path}?${query}`, {signal})).json();
}

const posted = (body, signal) => ({
  method: "POST", headers: {"Content-Type": "application/json", "X-Odradek-Console": "1"}, body: JSON.stringify(body), signal,
});

// post sends something.
export const post = async (path, body = {}, signal = undefined) => (await ask(path, posted(body, signal))).json();

// lines sends something, and gives what the server answers line by line.
export async function* lines(path, body, signal) {
  const reader = (await ask(path, posted(body, signal))).body.pipeThrough(new TextDecoderStream()).getReader();
  let rest = "";
  for (;;) {
    const {value, done} = await reader.read();
    if (done) return;
    const parts = (rest + value).split("\n");
    rest = parts.pop();
    for (const part of parts) yield JSON.parse(part);
  }
}
