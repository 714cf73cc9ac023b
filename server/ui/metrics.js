// Prometheus text of one node: counters and histograms that only grow, so what happened in between
// is the difference of two.

const SAMPLE = /^(\w+)(?:\{([^}\n]*)\})? (\S+)$/gm;
const NAME = 'decree_request_duration_seconds';  // by any protocol; a part of them, if many
const PLAIN = new Map([['decree_uptime_seconds', 'uptime'], ['process_cpu_seconds_total', 'cpu'],
                       ['process_resident_memory_bytes', 'memory']]);

const label = (labels, name) => new RegExp(`${name}="([^"]*)"`).exec(labels)?.[1];

// {node, version, uptime, cpu, memory, requests: {read, write}, read, write}; read and write are
// histograms: [{bound, count}], the counts cumulative. `unreachable` lists the IDs of peers.
export function parseMetrics(text) {
  const metrics = {read: [], write: [], requests: {}, unreachable: []};
  for (const [, name, labels, value] of text.matchAll(SAMPLE)) {
    if (name === 'decree_build_info') {
      metrics.node = Number(label(labels, 'node'));
      metrics.version = label(labels, 'version');
    } else if (name === `${NAME}_bucket`) {
      const bound = label(labels, 'le') === '+Inf' ? Infinity : Number(label(labels, 'le'));
      metrics[label(labels, 'op')].push({bound, count: Number(value)});
    } else if (name === 'decree_requests_total') {
      metrics.requests[label(labels, 'op')] = Number(value);
    } else if (name === 'decree_peer_up' && value === '0') {
      metrics.unreachable.push(Number(label(labels, 'peer')));
    } else if (PLAIN.has(name)) {
      metrics[PLAIN.get(name)] = Number(value);
    }
  }
  return metrics;
}

// One histogram of the requests that all nodes served between two samples: [[before, after]].
// A node times only some of its requests, so its counts are scaled up to all of them.
export function mergeBetween(pairs, kind) {
  const counts = new Map();
  for (const [before, after] of pairs) {
    const timed = after[kind].at(-1).count - before[kind].at(-1).count;
    if (timed <= 0) continue;
    const weight = Math.max(1, (after.requests[kind] - before.requests[kind]) / timed);
    after[kind].forEach(({bound, count}, i) =>
      counts.set(bound, (counts.get(bound) ?? 0) + weight * (count - before[kind][i].count)));
  }
  return [...counts].map(([bound, count]) => ({bound, count}));
}

// In seconds; null if nothing came. Between two bounds it is taken to be even.
export function quantile(histogram, share) {
  const wanted = (histogram.at(-1)?.count ?? 0) * share;
  if (wanted <= 0) return null;
  let below = 0;
  let from = 0;
  for (const {bound, count} of histogram) {
    if (count >= wanted) {
      return bound === Infinity ? from : from + (bound - from) * (wanted - below) / (count - below);
    }
    below = count;
    from = bound;
  }
  return from;
}
