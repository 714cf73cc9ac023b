// Samples the metrics of every node. The node that serves the page relays the requests, so the
// browser needs to reach no other.
import {readOnce} from './api.js';
import {mergeBetween, parseMetrics, quantile} from './metrics.js';
import {answers} from './model.js';

const MIN_INTERVAL_MS = 2500;
const INTERVAL_PER_NODE_MS = 250;
const MAX_SAMPLE_GAP_S = 60;  // a longer difference is not a current figure
const CONCURRENCY = 3;        // leaves some of the browser's six connections to the user

const samples = new Map();  // node id -> {before, after, at}; `before` is null after a restart
const pending = new Set();  // node ids
let due = 0;
let interval = MIN_INTERVAL_MS;

async function sample(id) {
  pending.add(id);
  try {
    const after = parseMetrics((await readOnce(`v1/admin/nodes/${id}:inspect`)).metrics);
    const last = samples.get(id)?.after;
    const gap = after.uptime - last?.uptime;
    const follows = gap > 0 && gap < MAX_SAMPLE_GAP_S && after.cpu >= last.cpu;
    samples.set(id, {before: follows ? last : null, after, at: performance.now()});
  } catch {
    samples.delete(id);  // the traffic panel says how many nodes are covered
  }
  pending.delete(id);
}

export function sampleNodes({nodes, trouble}) {
  if (trouble || performance.now() < due) return;
  const live = nodes.filter(answers).map((node) => node.id);
  for (const id of samples.keys()) if (!live.includes(id)) samples.delete(id);
  interval = Math.max(MIN_INTERVAL_MS, live.length * INTERVAL_PER_NODE_MS);
  due = performance.now() + interval;
  const queue = live.filter((id) => !pending.has(id));
  const work = async () => {
    while (queue.length > 0) await sample(queue.shift());
  };
  for (let i = pending.size; i < CONCURRENCY; ++i) work();
}

const isFresh = ({at}) => performance.now() - at < 4 * interval;

// {version, uptime, memory, cpuShare}, or null if the node has not answered.
export function processOf(id) {
  const known = samples.get(id);
  if (!known || !isFresh(known)) return null;
  const {before, after} = known;
  return {...after, cpuShare: before && (after.cpu - before.cpu) / (after.uptime - before.uptime)};
}

// {nodes: how many are covered, read: [p50, p99], write: [p50, p99]}, in seconds or null.
export function clusterLatency() {
  const pairs = [...samples.values()].filter((one) => one.before && isFresh(one))
    .map(({before, after}) => [before, after]);
  const quantiles = (kind) => {
    const histogram = mergeBetween(pairs, kind);
    return [0.5, 0.99].map((share) => quantile(histogram, share));
  };
  return {nodes: pairs.length, read: quantiles('read'), write: quantiles('write')};
}
