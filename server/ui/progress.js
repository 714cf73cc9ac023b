// The overall progress of a rebalance. Nothing here touches the page or the network.
import {isEnded, isSplit} from './model.js';

const MAX_GAP_MS = 5000;  // between moves of one rebalance
const BEFORE_COPY = ['intent', 'add_learner'];

// The server knows the size of a move only once the copy has begun. A split copies nothing.
function sizeOf(move, shards) {
  if (isSplit(move)) return 0;
  if (move.bytes_total || move.to === null || isEnded(move)) return move.bytes_total;
  const direct = shards[move.shard];  // after a split, ids may have gaps
  const shard = direct?.id === move.shard ? direct : shards.find(({id}) => id === move.shard);
  return shard?.bytes ?? 0;
}

function copiedOf(move, shards) {
  if (BEFORE_COPY.includes(move.stage)) return 0;
  const size = sizeOf(move, shards);
  return move.stage === 'snapshot' ? Math.min(move.bytes_done, size) : size;
}

// The current rebalance: the active moves, and the ended ones that lead up to them without a gap.
export function currentRun(moves) {
  const run = moves.filter((move) => !isEnded(move));
  let began = Math.min(...run.map((move) => move.created));
  for (const move of moves.filter(isEnded).sort((a, b) => b.finished - a.finished)) {
    if (move.finished + MAX_GAP_MS < began) break;
    run.push(move);
    began = Math.min(began, move.created);
  }
  return run;
}

const routeOf = ({shard, from, to}) => `${shard} ${from} ${to}`;

// The moves of a plan that will start by themselves and are not among `started`. A shard's moves
// run in order, so one that is switched off holds back the others.
export function queuedOf(plan, started) {
  const off = new Set(plan.rejected.filter(({rule}) => rule === 'switched_off').map(routeOf));
  const held = new Set(plan.moves.filter((move) => off.has(routeOf(move)))
    .map((move) => move.shard));
  const begun = new Set(started.map(routeOf));
  return plan.moves.filter((move) => !held.has(move.shard) && !begun.has(routeOf(move)));
}

// {moves, done, bytes, copied, share}. Moves that were rolled back do not count.
export function totalsOf(run, queued, shards) {
  const sum = (items, valueOf) => items.reduce((total, item) => total + valueOf(item), 0);
  const counted = run.filter((move) => move.stage !== 'rolled_back');
  const moves = counted.length + queued.length;
  const done = counted.filter(isEnded).length;
  const bytes = sum(counted, (move) => sizeOf(move, shards)) + sum(queued, (move) => move.bytes);
  const copied = sum(counted, (move) => copiedOf(move, shards));
  return {moves, done, bytes, copied, share: bytes ? copied / bytes : done / Math.max(1, moves)};
}
