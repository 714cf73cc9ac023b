// Questions to the node that sent this page. Addresses are relative, so that a proxy may serve
// the page under another path.

import {credentials, refuseToken} from './token.js';

const PATIENCE_MS = 5000;
const ACTION_TIMEOUT_MS = 20000;
const known = new Map();  // path -> {tag, body} of its last answer

// The node answered, and it is no.
export class Refusal extends Error {
  constructor(status, problem) {
    super(problem.detail || problem.title || `HTTP status ${status}`);
    this.status = status;
    this.code = problem.code;
    this.outcome = problem.outcome;
  }
}

export const explain = (error) => (error instanceof Refusal ? error.message :
  'the node is not responding');

async function ask(path, options) {
  const shown = credentials();
  const response = await fetch(`../${path}`, {
    cache: 'no-store', signal: AbortSignal.timeout(PATIENCE_MS), ...options,
    // X-Requested-With proves the page's origin if a proxy replaces Host.
    headers: {'X-Requested-With': 'dashboard', ...options?.headers, ...shown}});
  if (response.ok || response.status === 304) return response;
  if (response.status === 401) refuseToken(shown);
  throw new Refusal(response.status, await response.json().catch(() => ({})));
}

// What has not changed is the same object as the last time.
export async function read(path) {
  const last = known.get(path);
  const response = await ask(path, {headers: last ? {'If-None-Match': last.tag} : {}});
  if (response.status === 304) return last.body;
  const body = await response.json();
  known.set(path, {tag: response.headers.get('ETag') ?? '', body});
  return body;
}

export const readOnce = async (path) => (await ask(path)).json();
export const readText = async (path) => (await ask(path)).text();

// Calls onEvent(name, data) for each server-sent event, until they end or none comes for a while.
// Not an EventSource: that one shows no token.
export async function readEvents(path, signal, onEvent) {
  const silence = new AbortController();
  let timer = 0;
  const wait = () => {
    clearTimeout(timer);
    timer = setTimeout(() => silence.abort(), PATIENCE_MS);
  };
  signal.addEventListener('abort', () => silence.abort());
  wait();
  try {
    const response = await ask(path, {signal: silence.signal});
    const reader = response.body.pipeThrough(new TextDecoderStream()).getReader();
    let text = '';
    for (;;) {
      const {value, done} = await reader.read();
      if (done) return;
      wait();
      const events = (text + value).split('\n\n');
      text = events.pop();
      for (const event of events) {
        // Comments and other fields are skipped. Unlike `.`, [^\n] matches U+2028 in a name.
        const [, name, data] = /^event: (\w+)\ndata: ([^\n]*)/m.exec(event) ?? [];
        if (name) onEvent(name, JSON.parse(data));
      }
    }
  } finally {
    clearTimeout(timer);
  }
}

export async function change(method, path, body, options) {
  const response = await ask(path, {method, body: body && JSON.stringify(body), ...options});
  return response.json();
}

// An operator's action. A cluster that is busy with moves can miss the server's default timeout.
export const administer = (method, path, body) =>
  change(method, `${path}?timeout=${ACTION_TIMEOUT_MS}ms`, body,
         {signal: AbortSignal.timeout(ACTION_TIMEOUT_MS + PATIENCE_MS)});
