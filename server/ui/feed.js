// How everything is, while somebody can see the page: the node sends what has changed, and where
// that does not get through it is asked, once a second.
import {Refusal, read, readEvents, readOnce, readText} from './api.js';
import {parseMetrics} from './metrics.js';

const EVERY_MS = 1000;
const KEPT_DECREES = 500;
const SHARE_OF_SHARDS = 0.1;  // of the time may go into the one answer that can be large
const MAX_RECONNECT_MS = 16000;

const facts = {decrees: []};  // what is known, by name; trouble: what is wrong with asking
let shardsDue = 0;
let listenDue = 0;
let reconnectMs = EVERY_MS;
let identity = '';

async function readShards() {
  const began = performance.now();
  if (began < shardsDue && facts.shards) return facts.shards;
  const {shards} = await read('v1/admin/shards');
  shardsDue = began + (performance.now() - began) / SHARE_OF_SHARDS - EVERY_MS / 2;
  return shards;
}

// Those that are new, or all again.
function withDecrees(decrees) {
  if (decrees.length === 0) return facts.decrees;
  const before = facts.decrees.filter((decree) => decree.slot < decrees[0].slot);
  return [...before, ...decrees].slice(-KEPT_DECREES);
}

function askForDecrees() {
  const last = facts.decrees.at(-1);
  return readOnce(`v1/admin/decrees?${last ? `from=${last.slot + 1}` : `last=${KEPT_DECREES}`}`);
}

const QUESTIONS = {
  cluster: () => read('v1/admin/cluster'),
  nodes: async () => (await read('v1/admin/nodes')).nodes,
  moves: async () => (await read('v1/admin/moves?ended=3')).moves,
  shards: readShards,
  decrees: async () => withDecrees((await askForDecrees()).decrees),
  metrics: async () => parseMetrics(await readText('metrics')),
};

// What each event brings, as the answers to the questions are.
const NEWS = {
  cluster: (cluster) => cluster,
  nodes: ({nodes}) => nodes,
  moves: ({moves}) => moves,
  shards: ({shards}) => shards,
  decrees: ({decrees}) => withDecrees(decrees),
  metrics: parseMetrics,
};

// Another cluster, or another version of the program, answers here now: begin anew.
function checkIdentity() {
  if (!facts.cluster || !facts.metrics) return;
  const now = `${facts.cluster.cluster_id} ${facts.metrics.version}`;
  if (identity && identity !== now) location.reload();
  identity = now;
}

// Without a quorum, the node's own connections are all that is known about the other nodes.
async function findUnreachable() {
  const metrics = await QUESTIONS.metrics().catch(() => null);
  if (facts.trouble) facts.unreachable = metrics?.unreachable ?? [];
}

function endRound(trouble) {
  facts.trouble = trouble;
  if (trouble && !trouble.lost && ![401, 403].includes(trouble.status)) findUnreachable();
  else facts.unreachable = [];
  if (trouble) return;
  facts.asOf = Date.now();
  checkIdentity();
}

async function askAll() {
  const names = Object.keys(QUESTIONS);
  const answers = await Promise.allSettled(names.map((name) => QUESTIONS[name]()));
  const failures = answers.filter((answer) => answer.status === 'rejected');
  answers.forEach((answer, i) => {
    if (answer.status === 'fulfilled') facts[names[i]] = answer.value;
  });
  if (failures.length === 0) return endRound(null);
  // 502 comes from a proxy that cannot reach the node.
  const refusal = failures.map((failure) => failure.reason)
    .find((error) => error instanceof Refusal && error.status !== 502);
  return endRound({lost: !refusal, detail: refusal?.message ?? '', status: refusal?.status});
}

// Until the events end, for whatever reason.
async function listen(onFacts, signal) {
  try {
    await readEvents('v1/admin/events', signal, (name, data) => {
      if (NEWS[name]) facts[name] = NEWS[name](data);
      if (name !== 'round') return;
      reconnectMs = EVERY_MS;
      endRound(data.problem ? {lost: false, detail: data.problem.detail} : null);
      onFacts(facts);
    });
  } catch {
    // The questions will tell what is wrong.
  }
}

// Calls `onFacts` after each round. What is returned begins one at once.
export function follow(onFacts) {
  let timer = 0;
  let busy = false;
  let listening = new AbortController();
  async function round() {
    clearTimeout(timer);
    if (busy || document.hidden) return;
    busy = true;
    let began = performance.now();
    if (began >= listenDue) {
      listening = new AbortController();
      await listen(onFacts, listening.signal);
      began = performance.now();
      listenDue = began + reconnectMs;
      reconnectMs = Math.min(2 * reconnectMs, MAX_RECONNECT_MS);
    }
    if (!document.hidden) {
      await askAll();
      onFacts(facts);
    }
    busy = false;
    // Without permission, asking again is of little use until the user enters another token.
    const isDenied = [401, 403].includes(facts.trouble?.status) && listenDue > 0;
    const due = began + (isDenied ? MAX_RECONNECT_MS : EVERY_MS);
    timer = setTimeout(round, Math.max(100, due - performance.now()));
  }
  document.addEventListener('visibilitychange', () => {
    if (document.hidden) listening.abort();
    else listenDue = 0;
    round();
  });
  round();
  return () => {
    listenDue = 0;
    round();
  };
}
