// What a client needs beside the code that is generated from an OpenAPI document. Copy this file. It also
// runs in Node.

const pause = () => new Promise(resolve => setTimeout(resolve, 500 + 1000 * Math.random()));

// once is fetch, but tries again while the server is away, with one Idempotency-Key. It gives up after two
// minutes, since the server forgets a key after Config.Keep. The request may then have been applied.
export async function once(input, init) {
  const request = new Request(input, init);
  if (request.method !== "GET" && !request.headers.has("Idempotency-Key")) {
    request.headers.set("Idempotency-Key", crypto.getRandomValues(new Uint32Array(4)).join("-"));
  }
  for (const end = Date.now() + 120_000; Date.now() < end; await pause()) {
    try {
      const response = await fetch(request.clone());
      await response.clone().arrayBuffer(); // the body may break off too
      const isOfProxy = response.headers.get("Content-Type") !== "application/problem+json";
      if (response.status !== 503 && !(isOfProxy && response.status >= 500)) return response;
    } catch {
      request.signal.throwIfAborted();
    }
  }
  throw new Error("the server does not answer, so the outcome is unknown");
}

// follow calls on.message, on.gap and on.error for the events of web.Follow or web.States, and on.live when
// it gains or loses its connection. It resumes after any break, and throws if the server denies it.
export async function follow(url, on, init = {}) {
  const headers = new Headers(init.headers);
  for (; !init.signal?.aborted; await pause()) {
    const response = await fetch(url, {...init, headers}).catch(() => null);
    if (response?.status >= 400 && response.status < 500 && response.status !== 429) {
      throw new Error(await response.text());
    }
    if (!response?.ok) continue;

    on.live?.(true);
    for await (const {id, event, data} of eventsOf(response)) {
      if (id) headers.set("Last-Event-ID", id);
      if (event) on[event]?.(data);
      else if (data) on.message?.(JSON.parse(data));
    }
    on.live?.(false);
  }
}

// eventsOf ends with the connection, or when that has been silent for longer than the server ever is.
async function* eventsOf(response) {
  const reader = response.body.pipeThrough(new TextDecoderStream()).getReader();
  for (let rest = "";;) {
    const silence = setTimeout(() => reader.cancel().catch(() => {}), 45_000);
    const {value} = await reader.read().catch(() => ({}));
    clearTimeout(silence);
    if (value === undefined) return;

    const events = (rest + value).split("\n\n");
    rest = events.pop();
    for (const lines of events.map(event => event.split("\n"))) {
      const field = name => lines.filter(line => line.startsWith(name + ": "))
        .map(line => line.slice(name.length + 2)).join("\n");
      yield {id: field("id"), event: field("event"), data: field("data")};
    }
  }
}
