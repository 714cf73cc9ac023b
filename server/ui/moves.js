// The table of active moves and of the last that have ended.
import {find, list, make, mark, say, show} from './dom.js';
import {bytes, displayText, duration, plural, shardName} from './format.js';
import {isEnded, isPaused, isSplit, isSwitched} from './model.js';
import {act} from './notices.js';
import {stageName} from './matrix_words.js';
import {sizeOf} from './progress.js';

// How far each stage is, of the whole; copying takes most of the time.
const BEGINS = {intent: 0, add_learner: 0.02, snapshot: 0.05, catch_up: 0.8, verify: 0.85,
                seal: 0.9, activate: 0.93, publish: 0.95, clean_up: 0.97, done: 1};
const COPIED = 0.75;  // of the bar is for the bytes
const MOST_ENDED = 3;
const MOST_COLUMNS = 3;  // rows flow into columns, each with its own heading

const heading = find('#moves thead tr');
for (let i = 1; i < MOST_COLUMNS; ++i) {
  const copy = heading.cloneNode(true);
  mark(copy, 'aria-hidden', 'true');
  heading.after(copy);
}

let selected = null;  // id of the move whose details are shown below the table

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
  if (isSplit(move)) return `split off ${move.child}`;
  const {from, to} = move;
  if (from === null) return `new → ${to}`;
  return to === null ? `remove ${from}` : `${from} → ${to}`;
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
  if (move.stage !== 'snapshot') return move.lag > 0 ? `${plural(move.lag, 'slot')} behind` : '';
  const speed = isPaused(move) ? '' : ` at ${bytes(move.bytes_per_s)}/s`;
  return `${bytes(move.bytes_done)} of ${size}${speed}`;
}

const detailOf = (move) => [
  `Move ${move.id} of ${shardName(move.shard)}`, wayOf(move), stageName(move), figuresOf(move),
  displayText(move, 'error'), `reason: ${displayText(move, 'reason')}`,
].filter(Boolean).join(' · ');

function create(move) {
  const path = `v1/admin/moves/${move.id}`;
  const row = {
    way: make('td'), stage: make('td', {class: 'stage'}), size: make('td', {class: 'number'}),
    fill: make('i'), paused: false,
    pause: make('button', {class: 'pause', onclick: () => {
      const [verb, done] = row.paused ? ['resume', 'resumed'] : ['pause', 'paused'];
      act(row.pause, `Failed to ${verb} move ${move.id}`, `Move ${move.id} ${done}.`, 'POST',
          `${path}:${verb}`);
    }}),
    cancel: make('button', {class: 'cancel', onclick: () =>
      act(row.cancel, `Failed to cancel move ${move.id}`, `Move ${move.id} cancelled.`,
          'DELETE', path)}, 'Cancel'),
  };
  const shard = make('button', {
    class: 'details', 'aria-label': `Details of the move of ${shardName(move.shard)}`,
    onclick: () => {
      selected = selected === move.id ? null : move.id;
      say(find('#move-detail'), selected === null ? '' : row.element.title);
    }}, String(move.shard));
  row.bar = make('div', {class: 'bar', role: 'progressbar', 'aria-valuemin': 0,
                         'aria-valuemax': 100}, row.fill);
  row.element = make('tr', {'data-move': move.id}, make('td', {}, shard), row.way, row.stage,
                     make('td', {}, row.bar), row.size,
                     make('td', {class: 'actions'}, row.pause, row.cancel));
  return row;
}

function update(row, move, shards) {
  const progress = progressOf(move);
  row.paused = isPaused(move);
  say(row.way, routeOf(move));
  say(row.stage, stageName(move));
  say(row.size, bytes(sizeOf(move, shards)));
  say(row.pause, row.paused ? 'Resume' : 'Pause');
  show(row.pause, !isEnded(move) && !isSwitched(move));
  show(row.cancel, !isEnded(move) && !isSwitched(move));
  row.fill.style.transform = `scaleX(${progress})`;
  mark(row.bar, 'aria-valuenow', Math.round(progress * 100));
  mark(row.bar, 'aria-label', `Move of ${shardName(move.shard)}, ${wayOf(move)}`);
  mark(row.element, 'title', detailOf(move));
  mark(row.element, 'data-state', row.paused ? 'paused' : isEnded(move) ? move.stage : 'moving');
}

export function showMoves({moves, shards}) {
  const ended = moves.filter(isEnded).reverse().sort((a, b) => b.finished - a.finished)
    .slice(0, MOST_ENDED);
  const shown = [...moves.filter((move) => !isEnded(move)), ...ended];
  show(find('#moves table'), shown.length > 0);
  list(find('#moves tbody'), shown, (move) => move.id, create,
       (row, move) => update(row, move, shards));
  const detailed = shown.find((move) => move.id === selected);
  say(find('#move-detail'), detailed ? detailOf(detailed) : '');
}
