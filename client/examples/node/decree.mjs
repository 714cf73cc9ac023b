// A Decree client for Node 26, with failover, safe retries and a watch that resumes.
// Copy this file into your project. docs/other-languages.md explains its rules.
import {setTimeout as sleep} from "node:timers/promises";

const FIRST_ATTEMPT_MS = 2000;
const MARGIN_MS = 1000; // Lets a node report its own timeout, which tells the outcome.
const SESSION_MS = 9 * 60_000; // A session may begin writes for ten minutes.
const SILENCE_MS = 15_000; // A watch gets a keep-alive every 5 seconds.
const RECENT_KEYS = 10_000;
const TRY_NEXT_NODE = [undefined, 408, 421, 429, 502, 503, 504]; // undefined: no response.
const READS = ["get", "check", "check_range"];

const now = () => performance.now();
// The pause is random, so that clients do not retry in step.
const backoffMs = (failures) => Math.random() * Math.min(10 * 2 ** failures, 1000);

// `code` is one of docs/errors.md. `op` is the index of the operation that failed, if one did.
export class DecreeError extends Error {
  constructor({detail, code = "unavailable", cause, ...fields}) {
    super(detail, {cause});
    Object.assign(this, fields, {name: "DecreeError", code});
  }
}

export class Decree {
  #urls;
  #current = 0;
  #headers = new Headers({"Content-Type": "application/json"});
  #timeoutMs;
  #idleSessions = [];

  // `timeoutMs` limits a call with all its retries. Keep it well below an hour.
  constructor(urls, {token, timeoutMs = 30_000} = {}) {
    if (urls.length === 0) throw new TypeError("name at least one node");
    this.#urls = urls.map((url) => new URL(url).origin);
    this.#timeoutMs = timeoutMs;
    if (token) this.#headers.set("Authorization", `Bearer ${token}`);
  }

  // Returns {value, version}. An absent key has the version "0" and no value.
  async get(key) {
    return (await this.batch({op: "get", key}))[0];
  }

  // `options` are fields of the operation, such as `ttl` or `if_version`.
  async put(key, value, options) {
    return (await this.batch({op: "put", key, value, ...options}))[0];
  }

  // Returns the sum as a BigInt, because counters have 64 bits.
  async add(key, delta) {
    const [sum] = await this.batch({op: "add", key, delta: JSON.rawJSON(String(delta))});
    return BigInt(sum.value);
  }

  // Applies the operations atomically and at most once. Returns one result for each.
  async batch(...ops) {
    const deadline = now() + this.#timeoutMs, body = JSON.stringify({ops});
    if (ops.every(({op}) => READS.includes(op))) {
      return (await this.#post("/v1/batch", {}, body, deadline)).results;
    }
    while (true) {
      const session = await this.#takeSession(deadline);
      const query = {session: session.id, sequence: ++session.sequence};
      try {
        return (await this.#post("/v1/batch", query, body, deadline)).results;
      } catch (error) {
        if (["session_expired", "outcome_unknown"].includes(error.code)) session.until = 0;
        // With this code no attempt has run, so the write may begin again in another session.
        if (error.code !== "session_expired" || now() >= deadline) throw error;
      } finally {
        this.#idleSessions.push(session);
      }
    }
  }

  // Yields {type, key, value, version} until the loop ends or `signal` aborts.
  // `query` has the parameters of /v1/watch, such as {prefix: "user/", initial: true}.
  async *watch(query, {signal} = {}) {
    const isRepeat = repeatFilter();
    let cursor = query.cursor ?? "";
    for (let failures = 1; ; failures++) {
      for await (const {id, event: type, data} of this.#stream({...query, cursor}, signal)) {
        cursor = id ?? cursor; // Keep-alives have one too.
        if (!type) continue;
        failures = 1;
        const event = {type, ...JSON.parse(data)};
        if (!isRepeat(event)) yield event;
      }
      await sleep(backoffMs(failures), null, {signal});
    }
  }

  // Each session serves one write at a time, so no write needs the parameter `oldest`.
  async #takeSession(deadline) {
    while (this.#idleSessions.length > 0) {
      const session = this.#idleSessions.pop();
      if (Date.now() < session.until) return session;
    }
    const {session: id} = await this.#post("/v1/sessions", {}, "", deadline);
    return {id, sequence: 0, until: Date.now() + SESSION_MS};
  }

  #post(path, query, body, deadline) {
    return this.#retry(deadline, {isWrite: "session" in query}, async (url, timeoutMs) => {
      const timeout = path === "/v1/sessions" ? {} : {timeout: `${timeoutMs}ms`};
      const signal = AbortSignal.timeout(timeoutMs + MARGIN_MS);
      const request = {method: "POST", body, signal};
      return (await this.#fetch(url + path, {...query, ...timeout}, request)).json();
    });
  }

  // Yields the messages of one connection. It ends without an error if the watch can resume.
  async *#stream(query, signal) {
    let node, connection, timer;
    const abortAfter = (ms) => {
      clearTimeout(timer);
      timer = setTimeout(() => connection.abort(), ms);
    };
    try {
      const {body} = await this.#retry(now() + this.#timeoutMs, {signal}, (url, timeoutMs) => {
        [node, connection] = [url, new AbortController()];
        abortAfter(timeoutMs + MARGIN_MS);
        return this.#fetch(`${url}/v1/watch`, {...query, timeout: `${timeoutMs}ms`},
                           {signal: AbortSignal.any([connection.signal, signal].filter(Boolean))});
      });
      let partial = "";
      abortAfter(SILENCE_MS);
      for await (const text of body.pipeThrough(new TextDecoderStream())) {
        clearTimeout(timer); // A slow caller is not a silent node.
        const blocks = (partial + text).split("\n\n");
        partial = blocks.pop();
        yield* blocks.map(parseMessage);
        abortAfter(SILENCE_MS);
      }
    } catch (error) {
      const refused = error.status === 421 || !TRY_NEXT_NODE.includes(error.status);
      if (error instanceof DecreeError && (refused || !query.cursor)) throw error;
    } finally {
      clearTimeout(timer);
      connection?.abort();
    }
    this.#leave(node);
  }

  // Calls attempt(url, timeoutMs) on one node after another, until one succeeds or refuses.
  async #retry(deadline, {isWrite, signal}, attempt) {
    let attemptMs = FIRST_ATTEMPT_MS, maybeApplied = false;
    for (let failures = 1; ; failures++) {
      const url = this.#urls[this.#current], began = now();
      let error;
      try {
        return await attempt(url, Math.max(Math.ceil(Math.min(attemptMs, deadline - began)), 1));
      } catch (cause) {
        error = cause instanceof DecreeError ? cause : noResponse(url, cause);
      }
      maybeApplied ||= isWrite && error.outcome !== "not_applied";
      if (TRY_NEXT_NODE.includes(error.status)) {
        this.#leave(url);
        if (now() - began > attemptMs / 2) attemptMs *= 2; // It may need longer on any node.
        const askedMs = failures >= this.#urls.length ? error.retryAfterMs ?? 0 : 0;
        const pauseMs = backoffMs(failures) + askedMs;
        if (now() + pauseMs < deadline) {
          await sleep(pauseMs, null, {signal});
          continue;
        }
      }
      // Every attempt gets these two responses. Other errors say nothing about earlier attempts.
      const remembered = error.status === 412 || (error.status === 422 && "op" in error);
      if (!maybeApplied || remembered) throw error;
      throw new DecreeError({code: "outcome_unknown", cause: error,
                             detail: `the write may have been applied: ${error.message}`});
    }
  }

  async #fetch(url, query, request) {
    const target = Object.assign(new URL(url), {search: new URLSearchParams(query)});
    const response = await fetch(target, {...request, headers: this.#headers});
    const {ok, status, headers} = response;
    if (!ok) {
      const problem = await response.json().catch(() => ({})); // A proxy may send HTML.
      throw new DecreeError({
        detail: `HTTP ${status} from ${url}`, outcome: status < 500 ? "not_applied" : "unknown",
        ...problem, status, retryAfterMs: 1000 * headers.get("Retry-After") || 0,
      });
    }
    // Another cluster, also a restored one, would not recognize a repeat. It now refuses with 421.
    const cluster = headers.get("Decree-Cluster");
    if (cluster) this.#headers.set("Decree-Cluster", cluster);
    return response;
  }

  // Calls that fail together move the client on only once.
  #leave(url) {
    if (this.#urls[this.#current] === url) this.#current = (this.#current + 1) % this.#urls.length;
  }
}

function noResponse(url, error) {
  const cause = error.cause ?? error;
  const unsent = ["ECONNREFUSED", "ENOTFOUND"].includes(cause.code);
  return new DecreeError({detail: `no response from ${url}: ${cause.message || cause.code}`,
                          outcome: unsent ? "not_applied" : "unknown", cause});
}

function parseMessage(block) {
  return Object.fromEntries(block.split("\n").map((line) => line.split(/: ?(.*)/s, 2)));
}

// A resumed stream begins about a second early. The filter knows the keys that changed last.
function repeatFilter() {
  let recent = new Map(), older = new Map();
  return ({type, key, key_b64, version}) => {
    if (type === "reset") [recent, older] = [new Map(), new Map()];
    if (type !== "put" && type !== "delete") return false;
    const name = JSON.stringify([key, key_b64]);
    // A delete may have the version of the put that it removes.
    const position = 2n * BigInt(version) + (type === "delete" ? 1n : 0n);
    if (position <= (recent.get(name) ?? older.get(name) ?? -1n)) return true;
    if (recent.size >= RECENT_KEYS) [recent, older] = [new Map(), recent];
    recent.set(name, position);
    return false;
  };
}
