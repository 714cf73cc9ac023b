// Moves under way, and the last that have ended.
import {find, list, make, mark, say, show} from './dom.js';
import {bytes, displayText, duration, plural, shardName} from './format.js';
import {isEnded, isPaused, isSwitched} from './model.js';
import {act} from './notices.js';
import {stageName} from './matrix_words.js';

// How far each stage is, of the whole; copying takes most of the time.
const BEGINS = {intent: 0, add_learner: 0.02, snapshot: 0.05, catch_up: 0.8, verify: 0.85,
                seal: 0.9, activate: 0.93, publish: 0.95, clean_up: 0.97, done: 1};
const COPIED = 0.75;  // of the bar is for the bytes
const MOST_ENDED = 3;

function progressOf(move) {
  const copied = move.bytes_total ? Math.min(1, move.bytes_done / move.bytes_total) : 0;
  if (move.stage === 'rolled_back') return copied * COPIED;
  return BEGINS[move.stage] + (move.stage === 'snapshot' ? copied * COPIED : 0);
}

function wayOf(move) {
  const stays = move.from === move.to;
  const end = (node, disk) => (stays ? `node ${node}, disk ${disk}` : `node ${node}`);
  if (move.from === null) return `new replica on ${end(move.to, move.to_disk)}`;
  if (move.to === null) return `remove from ${end(move.from, move.from_disk)}`;
  return `${end(move.from, move.from_disk)} → ${end(move.to, move.to_disk)}`;
}

function figuresOf(move) {
  const size = bytes(move.bytes_total);
  if (move.stage === 'rolled_back') return displayText(move, 'error') ?? '';
  if (isEnded(move)) {
    const pause = move.switch_pause_ms === null ? '' :
      `, writes waited ${duration(move.switch_pause_ms / 1000)}`;
    const took = `in ${duration((move.finished - move.created) / 1000)}`;
    return `${move.bytes_total ? `${size} ` : ''}${took}${pause}`;
  }
  const parts = [`${bytes(move.bytes_done)} of ${size}`];
  if (isPaused(move)) return parts[0];
  if (move.stage === 'snapshot') {
    parts.push(`${bytes(move.bytes_per_s)}/s`);
    if (move.eta_s >= 1) parts.push(`${duration(move.eta_s)} left`);
  } else if (move.lag > 0) {
    parts.push(`${plural(move.lag, 'slot')} behind`);
  }
  if (move.error) parts.push(displayText(move, 'error'));
  return parts.join(' · ');
}

function create(move) {
  const path = `v1/admin/moves/${move.id}`;
  const row = {
    shard: make('b'), way: make('span', {class: 'way'}), stage: make('span', {class: 'stage'}),
    fill: make('i'), figures: make('span', {class: 'figures'}),
    reason: make('small'), paused: false,
    pause: make('button', {onclick: () => {
      const [verb, done] = row.paused ? ['resume', 'resumed'] : ['pause', 'paused'];
      act(row.pause, `Failed to ${verb} move ${move.id}`, `Move ${move.id} ${done}.`, 'POST',
          `${path}:${verb}`);
    }}),
    cancel: make('button', {onclick: () =>
      act(row.cancel, `Failed to cancel move ${move.id}`, `Move ${move.id} cancelled.`,
          'DELETE', path)}, 'Cancel'),
  };
  row.bar = make('div', {class: 'bar', role: 'progressbar', 'aria-valuemin': 0,
                         'aria-valuemax': 100}, row.fill);
  row.element = make('li', {'data-move': move.id},
    make('p', {class: 'head'}, row.shard, row.way, row.stage), row.bar,
    make('p', {class: 'foot'}, row.figures,
         make('span', {class: 'buttons'}, row.pause, row.cancel)),
    row.reason);
  return row;
}

function update(row, move) {
  const name = shardName(move.shard);
  const progress = progressOf(move);
  row.paused = isPaused(move);
  say(row.shard, name[0].toUpperCase() + name.slice(1));
  say(row.way, wayOf(move));
  say(row.stage, stageName(move));
  say(row.figures, figuresOf(move));
  say(row.reason, displayText(move, 'reason'));
  say(row.pause, row.paused ? 'Resume' : 'Pause');
  show(row.pause, !isEnded(move) && !isSwitched(move));
  show(row.cancel, !isEnded(move) && !isSwitched(move));
  row.fill.style.transform = `scaleX(${progress})`;
  mark(row.bar, 'aria-valuenow', Math.round(progress * 100));
  mark(row.bar, 'aria-label', `Move of ${name}, ${wayOf(move)}`);
  mark(row.element, 'data-state', row.paused ? 'paused' : isEnded(move) ? move.stage : 'moving');
}

export function showMoves({moves}) {
  const active = moves.filter((move) => !isEnded(move));
  const ended = moves.filter(isEnded).reverse().sort((a, b) => b.finished - a.finished)
    .slice(0, MOST_ENDED);
  say(find('#moves-hint'), active.length ? `${active.length} active` :
    ended.length ? 'none active; showing the most recent' : 'no moves yet');
  list(find('#moves ul'), [...active, ...ended], (move) => move.id, create, update);
}
