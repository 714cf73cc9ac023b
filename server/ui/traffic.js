// Lines of what the cluster serves, and of how long its shards on the node asked take, since this
// page is open; shaded: shards were moving.
import {find, say} from './dom.js';
import {drawChart} from './chart.js';
import {duration, rate} from './format.js';
import {countBetween, quantileBetween} from './metrics.js';
import {answers, isEnded, isPaused} from './model.js';

const SHOWN_S = [60, 120, 300];  // grows with what there is
const OVER_S = 3;   // each point is of the last three seconds, so that lines are calm
const HOLE_S = 6;   // the page was hidden, or the node away: no line across it
const KINDS = ['read', 'write'];

const samples = [];  // {at: seconds, metrics}
const points = [];   // {at, moving, rate, read: {p50, p99}, write: ...}
let endedBefore = null;

// A short move may begin and end between two questions.
function areMoving(moves) {
  const last = Math.max(0, ...moves.filter(isEnded).map((move) => move.finished));
  const unseen = endedBefore !== null && last > endedBefore;
  endedBefore = last;
  return unseen || moves.some((move) => !isEnded(move) && !isPaused(move));
}

const rateOf = (nodes) =>
  nodes.filter(answers).reduce((sum, node) => sum + node.ops_per_s, 0);

function between(before, after, kind) {
  const [from, to] = [before.metrics[kind], after.metrics[kind]];
  return {p50: quantileBetween(from, to, 0.5), p99: quantileBetween(from, to, 0.99)};
}

function addPoint(metrics, nodes, moving) {
  const sample = {at: performance.now() / 1000, metrics};
  const last = samples.at(-1);
  const restarted = last &&
    KINDS.some((kind) => countBetween(last.metrics[kind], metrics[kind]) < 0);
  if (last && (restarted || sample.at - last.at > HOLE_S)) {
    samples.length = 0;
    points.push({at: sample.at, hole: true});
  }
  samples.push(sample);
  while (samples.length > 2 && samples[1].at <= sample.at - OVER_S) samples.shift();
  if (samples.length < 2) return;
  const point = {at: sample.at, moving, rate: rateOf(nodes)};
  for (const kind of KINDS) point[kind] = between(samples[0], sample, kind);
  points.push(point);
  while (points[0].at < sample.at - SHOWN_S.at(-1) - OVER_S) points.shift();
}

const lineOf = (kind, valueOf, dashed = false) =>
  ({kind, dashed, values: points.map((point) => (point.hole ? null : valueOf(point)))});

const orNone = (seconds) => (seconds === null || seconds === undefined ? '–' : duration(seconds));

export function showTraffic({metrics, nodes, moves, trouble}) {
  if (!trouble) addPoint(metrics, nodes, areMoving(moves));
  else if (points.length && !points.at(-1).hole) points.push({at: points.at(-1).at, hole: true});
  const now = points.at(-1);
  say(find('#traffic-hint'),
      `cluster throughput; latency of shards led by node ${metrics.node}`);
  const times = points.map((point) => point.at);
  const held = times.length ? times.at(-1) - times[0] : 0;
  const shown = SHOWN_S.find((seconds) => seconds >= held) ?? SHOWN_S.at(-1);
  const common = {times, shown, shaded: points.map((point) => point.moving === true)};
  drawChart(find('#throughput'), {
    ...common, title: 'Requests per second', logarithmic: false, format: rate,
    lines: [lineOf('all', (point) => point.rate)],
    key: [{kind: 'all', text: `all ${trouble ? '–' : rate(now?.rate ?? 0)}`}],
  });
  drawChart(find('#latency'), {
    ...common, title: 'Latency: p50 solid, p99 dashed', logarithmic: true, format: duration,
    lines: KINDS.flatMap((kind) => [lineOf(kind, (point) => point[kind].p50),
                                    lineOf(kind, (point) => point[kind].p99, true)]),
    key: KINDS.map((kind) => ({kind, text:
      `${kind}s ${orNone(now?.[kind]?.p50)}, p99 ${orNone(now?.[kind]?.p99)}`})),
  });
}
