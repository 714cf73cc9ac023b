// The line above the list of moves: overall progress, time left, and pausing everything.
import {change, readOnce} from './api.js';
import {find, mark, say, show} from './dom.js';
import {bytes, count, duration, plural} from './format.js';
import {isEnded, isPaused} from './model.js';
import {showPauseAll} from './pause_all.js';
import {currentRun, queuedOf, totalsOf} from './progress.js';

const [FIRST_HISTORY, RECENT_HISTORY] = [2000, 200];  // ended moves to fetch
const HISTORY_EVERY_MS = 2000;
const MAX_ABSENCE_MS = 10000;
// The leader remembers 16 plans; asking more often would soon evict one that a user is reading.
const PLAN_EVERY_MS = 15000;
const [MIN_WINDOW_MS, MAX_WINDOW_MS] = [3000, 60000];  // over which the speed is measured

let known = new Map();  // id -> move; the feed itself has only the last three that ended
let history = {isLoaded: false, due: 0};
let forecast = {plan: null, lastMove: 0, switches: '', due: 0};
let samples = [];       // {at, copied}
let shownAt = 0;

async function fetchHistory() {
  const state = history;
  state.due = Infinity;
  try {
    const ended = state.isLoaded ? RECENT_HISTORY : FIRST_HISTORY;
    const {moves} = await readOnce(`v1/admin/moves?ended=${ended}`);
    const listed = new Set(moves.map((move) => move.id));
    for (const [id, move] of known) if (!isEnded(move) && !listed.has(id)) known.delete(id);
    for (const move of moves.filter(isEnded)) known.set(move.id, move);
    if (!state.isLoaded) samples = [];  // old moves are not progress of this moment
    state.isLoaded = true;
  } catch {
    // The feed reports an unavailable cluster.
  }
  state.due = performance.now() + HISTORY_EVERY_MS;
}

// Only a plan tells which moves have yet to start. Computing one requires the admin role.
async function fetchPlan(moves, switches) {
  const state = forecast;
  Object.assign(state, {due: Infinity, switches});
  const lastMove = Math.max(0, ...moves.map((move) => move.id));
  try {
    Object.assign(state, {plan: await change('POST', 'v1/admin/plan'), lastMove});
  } catch (error) {
    state.plan = null;
    if (error.status === 403) return;
  }
  state.due = performance.now() + PLAN_EVERY_MS;
}

function track({cluster, moves}) {
  const now = performance.now();
  const listed = new Set(moves.map((move) => move.id));
  for (const move of moves) known.set(move.id, move);
  const hasLeft = [...known.values()].some((move) => !isEnded(move) && !listed.has(move.id));
  if ((hasLeft || !history.isLoaded) && now >= history.due) fetchHistory();
  const switches = `${cluster.rebalance} ${cluster.repair} ${cluster.drain}`;
  const isOutdated = switches !== forecast.switches && forecast.due !== Infinity;
  if (isOutdated || now >= forecast.due) fetchPlan(moves, switches);
}

function reset() {
  known = new Map();
  history = {isLoaded: false, due: 0};
  forecast = {plan: null, lastMove: 0, switches: '', due: 0};
  samples = [];
}

// Bytes per second, or 0 if not known yet.
function speedOf(copied) {
  const at = performance.now();
  samples = [...samples.filter((sample) => sample.at > at - MAX_WINDOW_MS), {at, copied}];
  const elapsed = at - samples[0].at;
  return elapsed < MIN_WINDOW_MS ? 0 : Math.max(0, copied - samples[0].copied) / elapsed * 1000;
}

function outlookOf(active, totals) {
  if (active.every(isPaused)) {
    samples = [];
    return 'paused';
  }
  const speed = speedOf(totals.copied);
  if (totals.bytes === 0) return '';
  if (totals.copied >= totals.bytes) return 'finishing';
  if (speed === 0) return 'time left unknown';
  const seconds = Math.max(1, (totals.bytes - totals.copied) / speed);
  return `${bytes(speed)}/s · about ${duration(seconds)} left`;
}

function showProgress({shards}, active) {
  const run = currentRun([...known.values()]);
  const {plan, lastMove} = forecast;
  const started = run.filter((move) => move.id > lastMove || !isEnded(move));
  const totals = totalsOf(run, plan ? queuedOf(plan, started) : [], shards);
  find('#progress i').style.transform = `scaleX(${totals.share})`;
  mark(find('#progress'), 'aria-valuenow', Math.floor(100 * totals.share));
  mark(find('#progress'), 'data-state', active.every(isPaused) && 'paused');
  return [totals.bytes > 0 && `${bytes(totals.copied)} of ${bytes(totals.bytes)} copied`,
          `${count(totals.done)} of ${plural(totals.moves, plan ? 'move' : 'started move')} done`,
          `${count(active.length)} active`, outlookOf(active, totals)].filter(Boolean);
}

export function showRebalance(facts) {
  const active = facts.moves.filter((move) => !isEnded(move));
  // While the overview was hidden, any number of moves may have ended.
  if (active.length === 0 || performance.now() - shownAt > MAX_ABSENCE_MS) reset();
  shownAt = performance.now();
  if (active.length > 0 && !facts.trouble) track(facts);
  const parts = active.length ? showProgress(facts, active) : ['No active moves'];
  const sweeping = facts.cluster.shards_sweeping;
  if (sweeping) parts.push(`${plural(sweeping, 'shard')} sweeping after a split`);
  const compacting = facts.cluster.shards_compacting;
  if (compacting) parts.push(`${plural(compacting, 'shard')} compacting after a split`);
  const off = ['rebalance', 'repair', 'drain'].filter((name) => facts.cluster[name] === 'off');
  if (off.length) parts.push(`switched off: ${off.join(', ')}`);
  say(find('#moves-hint'), parts.join(' · '));
  show(find('#progress'), active.length > 0);
  showPauseAll(facts);
}
