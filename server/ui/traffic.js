// Throughput and latency of the whole cluster, shaded while shards were moving. The browser keeps
// the history.
import {find, say} from './dom.js';
import {drawChart} from './chart.js';
import {capitalized, duration, plural, rate} from './format.js';
import {answers, isEnded, isPaused} from './model.js';
import {clusterLatency} from './node_metrics.js';
import {load, save} from './saved.js';

const SHOWN_S = [60, 120, 300, 900];  // grows with the history
const MIN_STEP_S = 0.5;
const HOLE_S = 6;  // the page was hidden, or the node away: no line across it
const SAVE_EVERY_S = 10;
const KINDS = ['read', 'write'];
const QUANTILES = ['p50', 'p99'];

let points = null;  // {at: Unix seconds, moving, rate, read: [p50, p99], write}, or {at, hole}
let savedAt = 0;
let endedBefore = null;

// A short move may begin and end between two rounds.
function areMoving(moves) {
  const last = Math.max(0, ...moves.filter(isEnded).map((move) => move.finished));
  const unseen = endedBefore !== null && last > endedBefore;
  endedBefore = last;
  return unseen || moves.some((move) => !isEnded(move) && !isPaused(move));
}

const rateOf = (nodes) =>
  nodes.filter(answers).reduce((sum, node) => sum + node.ops_per_s, 0);

export function recordTraffic({cluster, nodes, moves, trouble}) {
  const at = Date.now() / 1000;
  if (points === null) {
    points = load(cluster, 'traffic');
    window.addEventListener('pagehide', () => save(cluster, 'traffic', points));
  }
  // Points in the future remain when the browser's clock is set back.
  points = points.filter((point) => point.at > at - SHOWN_S.at(-1) && point.at <= at);
  const last = points.at(-1);
  if (last && !last.hole && (trouble || at - last.at > HOLE_S)) points.push({at, hole: true});
  if (trouble || at - last?.at < MIN_STEP_S) return;
  const {read, write} = clusterLatency();
  points.push({at, moving: areMoving(moves), rate: rateOf(nodes), read, write});
  if (Math.abs(at - savedAt) < SAVE_EVERY_S) return;
  savedAt = at;
  save(cluster, 'traffic', points);
}

const lineOf = (kind, valueOf) =>
  ({kind, values: points.map((point) => (point.hole ? null : valueOf(point)))});

function coverageOf(nodes) {
  const [covered, live] = [clusterLatency().nodes, nodes.filter(answers).length];
  return covered >= live ? 'whole cluster; shaded during moves' :
    `latency covers ${covered} of ${plural(live, 'node')}`;
}

// Reads and writes differ by orders of magnitude, so each has its own axis.
function latencyChart(kind, now) {
  const textOf = (seconds) => (seconds ? duration(seconds) : '–');
  return {
    title: `${capitalized(kind)} latency`, logarithmic: true, format: duration,
    lines: QUANTILES.map((name, i) => lineOf(name, (point) => point[kind][i])),
    key: QUANTILES.map((name, i) => ({kind: name, text: `${name} ${textOf(now?.[kind]?.[i])}`})),
  };
}

export function showTraffic({nodes, trouble}) {
  const now = points.at(-1);
  say(find('#traffic-hint'), coverageOf(nodes));
  const times = points.map((point) => point.at);
  const held = times.length ? times.at(-1) - times[0] : 0;
  const shown = SHOWN_S.find((seconds) => seconds >= held) ?? SHOWN_S.at(-1);
  const common = {times, shown, shaded: points.map((point) => point.moving === true)};
  drawChart(find('#throughput'), {
    ...common, title: 'Requests', logarithmic: false, format: rate,
    lines: [lineOf('all', (point) => point.rate)],
    key: [{kind: 'all', text: trouble ? '–' : rate(now?.rate ?? 0)}],
  });
  for (const kind of KINDS) {
    drawChart(find(`#${kind}-latency`), {...common, ...latencyChart(kind, now)});
  }
}
