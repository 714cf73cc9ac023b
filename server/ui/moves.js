// The active moves and the last that have ended, and the details and actions of the selected one.
import {find, list, make, mark, say, show} from './dom.js';
import {bytes, displayText, duration, plural, shardName} from './format.js';
import {isEnded, isPaused, isSplit, isSwitched} from './model.js';
import {act} from './notices.js';
import {stageName} from './matrix_words.js';

// How far each stage is, of the whole; copying takes most of the time.
const BEGINS = {intent: 0, add_learner: 0.02, snapshot: 0.05, catch_up: 0.8, verify: 0.85,
                seal: 0.9, activate: 0.93, publish: 0.95, clean_up: 0.97, done: 1};
const COPIED = 0.75;  // of the bar is for the bytes
const MOST_ENDED = 3;
const HINT = 'Shard, nodes and stage of each move. Select one to inspect, pause or cancel it.';
const [pauseButton, cancelButton] = [find('#move-pause'), find('#move-cancel')];

let shown = [];
let cleaning = [];  // shards, after their split
let selected = null;  // one of `shown`

function progressOf(move) {
  const copied = move.bytes_total ? Math.min(1, move.bytes_done / move.bytes_total) : 0;
  if (move.stage === 'rolled_back') return copied * COPIED;
  return BEGINS[move.stage] + (move.stage === 'snapshot' ? copied * COPIED : 0);
}

function wayOf(move) {
  if (isSplit(move)) return `split into shards ${move.shard} and ${move.child}`;
  const stays = move.from === move.to;
  const end = (node, disk) => (stays ? `node ${node}, disk ${disk}` : `node ${node}`);
  if (move.from === null) return `new replica on ${end(move.to, move.to_disk)}`;
  if (move.to === null) return `remove from ${end(move.from, move.from_disk)}`;
  return `${end(move.from, move.from_disk)} → ${end(move.to, move.to_disk)}`;
}

function routeOf(move) {
  if (isSplit(move)) return `splits off ${move.child}`;
  const {from, to} = move;
  if (from === null) return `new on node ${to}`;
  return to === null ? `leaves node ${from}` : `node ${from} → ${to}`;
}

// No time left for one move: moves share the rate of a disk unevenly, so it would mislead.
function figuresOf(move) {
  const size = bytes(move.bytes_total);
  if (move.stage === 'rolled_back') return '';
  if (isEnded(move)) {
    const pause = move.switch_pause_ms === null ? '' :
      `, writes waited ${duration(move.switch_pause_ms / 1000)}`;
    const took = `in ${duration((move.finished - move.created) / 1000)}`;
    return `${move.bytes_total ? `${size} ` : ''}${took}${pause}`;
  }
  if (isSplit(move)) return '';  // it copies nothing
  if (move.stage !== 'snapshot') return move.lag > 0 ? `${plural(move.lag, 'slot')} behind` : '';
  const speed = isPaused(move) ? '' : ` at ${bytes(move.bytes_per_s)}/s`;
  return `${bytes(move.bytes_done)} of ${size}${speed}`;
}

const detailOf = (move) => [
  `Move ${move.id} of ${shardName(move.shard)}`, wayOf(move),
  stageName(move), figuresOf(move),
  !isPaused(move) && displayText(move, 'error'),  // a paused move's error only repeats its stage
  `reason: ${displayText(move, 'reason')}`,
].filter(Boolean).join(' · ');

function select(move) {
  selected = selected?.id === move.id ? null : shown.find(({id}) => id === move.id);
  paint();
  if (selected) find('#move-detail').focus();  // the next Tab reaches its actions
}

function create(move) {
  const row = {route: make('span'), stage: make('small'), fill: make('i')};
  row.bar = make('span', {class: 'bar', role: 'progressbar', 'aria-valuemin': 0,
                          'aria-valuemax': 100}, row.fill);
  row.button = make('button', {onclick: () => select(move)},
                    make('b', {}, `${move.shard === 'placement' ? '' : 'shard '}${move.shard}:`),
                    row.route, row.stage);
  row.element = make('li', {'data-move': move.id, 'data-shard': move.shard}, row.button, row.bar);
  return row;
}

// A split is done long before its halves have removed each other's keys.
const cleanupOf = (move) => ['sweeping', 'compacting'].find((state) =>
  isSplit(move) && move.stage === 'done' &&
  cleaning.some((shard) => shard[state] && [move.shard, move.child].includes(shard.id)));

function update(row, move) {
  const progress = progressOf(move);
  const name = `Move of ${shardName(move.shard)}, ${wayOf(move)}`;
  say(row.route, routeOf(move));
  say(row.stage, cleanupOf(move) ?? stageName(move));
  row.fill.style.transform = `scaleX(${progress})`;
  mark(row.bar, 'aria-valuenow', Math.round(progress * 100));
  mark(row.bar, 'aria-label', name);
  mark(row.button, 'aria-label', `${name}, ${stageName(move)}`);
  mark(row.button, 'aria-pressed', String(move === selected));
  mark(row.element, 'title', detailOf(move));
  mark(row.element, 'data-state',
       isPaused(move) ? 'paused' : isEnded(move) ? move.stage : 'moving');
}

function paint() {
  list(find('#move-list'), shown, (move) => move.id, create, update);
  show(find('#move-footer'), shown.length > 0);
  say(find('#move-detail'), selected ? detailOf(selected) : HINT);
  say(pauseButton, selected && isPaused(selected) ? 'Resume' : 'Pause');
  for (const button of [pauseButton, cancelButton]) {
    show(button, selected !== null && !isEnded(selected) && !isSwitched(selected));
  }
}

pauseButton.addEventListener('click', () => {
  const {id} = selected;
  const [verb, done] = isPaused(selected) ? ['resume', 'resumed'] : ['pause', 'paused'];
  act(pauseButton, `Failed to ${verb} move ${id}`, `Move ${id} ${done}.`, 'POST',
      `v1/admin/moves/${id}:${verb}`);
});
cancelButton.addEventListener('click', () => {
  const {id} = selected;
  act(cancelButton, `Failed to cancel move ${id}`, `Move ${id} cancelled.`, 'DELETE',
      `v1/admin/moves/${id}`);
});

// Active moves by shard, as in the matrix, and then the last that have ended, newest first.
// An order by progress would shift them under the pointer.
export function inShownOrder(moves) {
  const rank = ({shard}) => (shard === 'placement' ? -1 : shard);
  const active = moves.filter((move) => !isEnded(move)).sort((a, b) => rank(a) - rank(b));
  const ended = moves.filter(isEnded).reverse().sort((a, b) => b.finished - a.finished);
  return [...active, ...ended.slice(0, MOST_ENDED)];
}

export function showMoves({moves, shards}) {
  cleaning = shards.filter((shard) => shard.sweeping || shard.compacting);
  shown = inShownOrder(moves);
  selected = shown.find(({id}) => id === selected?.id) ?? null;
  paint();
}
