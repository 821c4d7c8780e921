// Requests to the console's server, which accesses the cluster as the logged-in user.

// Problem is an error response of the API, or a failure to reach it, which has the status 0. field
// names the input whose value is wrong.
export class Problem extends Error {
  constructor(text, status, field = "") {
    super(text);
    this.status = status;
    this.field = field;
  }
}

// disconnected throws the Problem for a request that has failed without a complete response.
function disconnected(e) {
  if (e.name === "AbortError") throw e;
  throw new Problem(e.name === "TimeoutError" ? "The node does not respond." : "The node can't be reached.", 0);
}

async function request(path, options) {
  const response = await fetch(`api/${path}`, options).catch(disconnected);
  if (response.ok) return response;
  const {error: text, field} = await response.json().catch(() => ({error: `The node responded with HTTP ${response.status}.`}));
  if (response.status === 401 && path !== "login") window.dispatchEvent(new CustomEvent("logged-out", {detail: text}));
  throw new Problem(text, response.status, field);
}

// get sends a GET request. It omits parameters that are empty or false.
export async function get(path, parameters = {}, signal) {
  const given = Object.entries(parameters).filter(([, value]) => value !== "" && value !== false && value !== null && value !== undefined);
  const query = new URLSearchParams(given.map(([name, value]) => [name, value === true ? "1" : value]));
  return (await request(`${path}?${query}`, {signal})).json().catch(disconnected);
}

const postOptions = (body, signal) => ({
  method: "POST", headers: {"Content-Type": "application/json", "X-Odradek-Console": "1"}, body: JSON.stringify(body), signal,
});

// post sends a POST request with a JSON body.
export const post = async (path, body = {}, signal) => (await request(path, postOptions(body, signal))).json().catch(disconnected);

// lines sends a POST request, and yields each line of the streamed JSON response.
export async function* lines(path, body, signal) {
  const reader = (await request(path, postOptions(body, signal))).body.pipeThrough(new TextDecoderStream()).getReader();
  let rest = "";
  for (;;) {
    const {value, done} = await reader.read().catch(disconnected);
    if (done) return;
    const parts = (rest + value).split("\n");
    rest = parts.pop();
    for (const part of parts) yield JSON.parse(part);
  }
}
