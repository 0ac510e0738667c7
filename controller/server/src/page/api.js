// Requests to the API, below the path of the page, and the stream of everything that happens.

/** An answer that is no success; its message is the `detail` of the problem document. */
class Problem extends Error {
  constructor(status, detail) {
    super(detail);
    this.status = status;
  }
}

/** Returns the answer to a request, from JSON. */
export async function ask(path, verb = "GET", body = undefined) {
  const options = { method: verb, cache: "no-store" };
  if (verb === "GET") options.signal = AbortSignal.timeout(READ_WITHIN_MS);
  if (body) {
    options.headers = { "content-type": "application/json" };
    options.body = JSON.stringify(body);
  }
  try {
    const answer = await fetch(path, options);
    if (!answer.ok) throw await problemOf(answer);
    return await answer.json();
  } catch (error) {
    throw error instanceof Problem ? error : new Problem(0, "The node does not answer.");
  }
}

async function problemOf(answer) {
  const text = await answer.text().catch(() => "");
  try {
    return new Problem(answer.status, JSON.parse(text).detail ?? text);
  } catch {
    return new Problem(answer.status, `The node answers ${answer.status}.`);
  }
}

/**
 * Follows `/v1/watch` for ever.
 *
 *   connect ──> events ──> lost ──> connect with Last-Event-ID ──> events
 *                                     └── 410: too old ──> connect without
 *
 * `happened` takes each event. `connected` is told true, or false and why.
 */
export class Watch {
  constructor(happened, connected) {
    this.happened = happened;
    this.connected = connected;
    this.last = null;
    this.beginsAnew = false;
  }

  async run() {
    for (let failures = 0; ; failures += 1) {
      const before = this.last;
      const why = await this.follow().catch((error) => error);
      if (this.beginsAnew || (why?.status === GONE && this.last !== null)) {
        this.last = null;
        this.beginsAnew = false;
        continue;
      }
      if (this.last !== before) failures = 0;
      this.connected(false, why instanceof Problem ? why.message : "");
      await pause(Math.min(RETRY_MS * 2 ** failures, RETRY_AT_MOST_MS));
    }
  }

  /** Forgets the place in the log: the cluster has another one, with fewer entries. */
  restart() {
    this.beginsAnew = true;
    this.attempt.abort();
  }

  /** Reports the node as lost, and connects again at the same place in the log. */
  reconnect() {
    this.attempt.abort();
  }

  async follow() {
    const attempt = new AbortController();
    this.attempt = attempt;
    const headers = this.last === null ? {} : { "last-event-id": this.last };
    const silence = new Deadline(SILENT_FOR_MS, () => attempt.abort());
    try {
      const answer = await fetch("v1/watch", { headers, cache: "no-store", signal: attempt.signal });
      if (!answer.ok) throw await problemOf(answer);
      this.connected(true);
      for await (const event of eventsOf(answer.body, () => silence.extend())) this.take(event);
    } finally {
      silence.end();
    }
  }

  take(event) {
    // The node no longer keeps what this page has missed.
    if (event.name === "error") throw new Problem(GONE, event.data);
    this.happened(JSON.parse(event.data));
    this.last = event.id;
  }
}

/** Reads server-sent events: the fields that `/v1/watch` sends, one line for each. */
async function* eventsOf(body, heard) {
  const reader = body.pipeThrough(new TextDecoderStream()).getReader();
  let text = "";
  for (;;) {
    const { value, done } = await reader.read();
    if (done) return;
    heard();
    const events = (text + value).split("\n\n");
    text = events.pop();
    for (const event of events) {
      const fields = new Map(event.split("\n").map((line) => line.split(/: ?(.*)/s, 2)));
      if (fields.has("data")) yield { id: fields.get("id"), name: fields.get("event"), data: fields.get("data") };
    }
  }
}

class Deadline {
  constructor(after, act) {
    this.after = after;
    this.act = act;
    this.extend();
  }

  extend() {
    clearTimeout(this.timer);
    this.timer = setTimeout(this.act, this.after);
  }

  end() {
    clearTimeout(this.timer);
  }
}

export function pause(ms) {
  return new Promise((resolve) => setTimeout(resolve, ms));
}

const GONE = 410;
const RETRY_MS = 250;
const RETRY_AT_MOST_MS = 4000;
const READ_WITHIN_MS = 10_000;
// A node sends a comment every 15 s.
const SILENT_FOR_MS = 40_000;
