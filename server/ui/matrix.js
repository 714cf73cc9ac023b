// The matrix of shards and nodes: drawn anew only when a cell, the width or the colours change.
import {find, list, make, mark, say, show} from './dom.js';
import {describe, title} from './matrix_words.js';
import {KINDS, awaitsSplitReports, matrixOf, troubled} from './model.js';
import {cellAfter, cellAt, layoutFor, placeOf} from './matrix_layout.js';
import {coloursOf, paintCell, paintMatrix} from './matrix_paint.js';
import {count, plural} from './format.js';

const MOST_TROUBLED = 6;
const NEEDED = ['shards', 'nodes', 'moves'];
const place = find('#matrix');
const [canvas, cursor, card] = ['canvas', '.cursor', '.card'].map((part) =>
  place.querySelector(part));

let facts = null;
let matrix = null;
let layout = null;
let drawn = '';         // what the canvas shows: sizes and colours
let drawnCells = null;
let band = null;                   // {first, count} of the shards that are enlarged; null: all
let chosen = {shard: 0, node: 0};  // by the keyboard or a click, in what is shown
let hovered = null;                // by the pointer
let isPinned = false;              // the chosen cell has its card, even without keyboard focus

function paint() {
  const width = place.clientWidth;
  if (!matrix || width === 0) return;  // 0: another view is shown
  const colours = coloursOf(place);
  const look = JSON.stringify([width, matrix.nodes.map((node) => node.id), matrix.shards.length,
                               matrix.shards.at(-1).id, band, colours, window.devicePixelRatio]);
  const same = look === drawn && matrix.cells.every((kind, i) => kind === drawnCells[i]);
  if (same) return;
  if (look !== drawn) {
    layout = layoutFor(width, matrix.shards.length, matrix.nodes.length);
    paintLegend(colours);
  }
  paintMatrix(canvas, layout, matrix, colours);
  drawn = look;
  drawnCells = matrix.cells;
}

function paintLegend(colours) {
  const scale = window.devicePixelRatio || 1;
  list(find('#legend'), KINDS.slice(1), (kind) => kind, (kind) => {
    const swatch = make('canvas', {width: 14 * scale, height: 14 * scale, 'aria-hidden': 'true'});
    return {element: make('li', {}, swatch, kind === 'silent' ? 'unreachable' : kind), swatch};
  }, ({swatch}, kind) => {
    const context = swatch.getContext('2d');
    context.setTransform(scale, 0, 0, scale, 0, 0);
    context.clearRect(0, 0, 14, 14);
    paintCell(context, kind, 0, 0, 14, 14, colours);
  });
}

// The details of a cell, beside it and within the page.
function point() {
  const focused = document.activeElement === place && (isPinned || place.matches(':focus-visible'));
  const cell = hovered ?? (focused ? chosen : null);
  show(cursor, cell !== null && layout !== null);
  show(card, cell !== null && layout !== null);
  if (!cell || !layout) return;
  const {x, y} = placeOf(layout, cell);
  const gap = layout.pitch >= 10 ? 2 : 1;
  Object.assign(cursor.style, {left: `${x}px`, top: `${y}px`,
    width: `${layout.cellWidth - gap}px`, height: `${layout.pitch - gap}px`});
  list(card, [title(matrix, cell), ...describe(matrix, cell)], (_, i) => i,
       () => ({element: make('p')}), (row, text) => say(row.element, text));
  const left = Math.min(x, place.clientWidth - card.offsetWidth);
  Object.assign(card.style, {left: `${Math.max(0, left)}px`, top: `${y + layout.pitch + 4}px`});
}

function choose(cell) {
  chosen = cell;
  hovered = null;
  isPinned = true;
  place.focus({preventScroll: true});
  point();
  cursor.scrollIntoView({block: 'nearest', inline: 'nearest'});
  say(find('#matrix-voice'), [title(matrix, cell), ...describe(matrix, cell)].join('. '));
}

function paintAnew() {
  const shards = band ? facts.shards.slice(band.first, band.first + band.count) : facts.shards;
  matrix = matrixOf({...facts, shards});
  paint();
  if (!layout) return;
  const all = plural(facts.shards.length, 'shard');
  const rows = layout.labelled ? '' :
    `; each row, top to bottom: node ${matrix.nodes.map((node) => node.id).join(', ')}`;
  say(find('#shards-hint'), band ?
    `${shards[0].id} to ${shards.at(-1).id} of ${all}${rows}; Escape zooms out` :
    `${all} on ${plural(matrix.nodes.length, 'node')}${rows}` +
      `${layout.bands > 1 ? '; click a row or press Enter to zoom in' : ''}`);
  show(find('#shards-all'), band !== null);
  mark(place, 'data-rows', layout.bands > 1 && !band ? 'many' : null);
}

// Shows only these shards, or all; the cell that was chosen stays so.
function turnTo(shown) {
  const shard = chosen.shard + (band?.first ?? 0);
  band = shown;
  chosen = {shard: shard - (band?.first ?? 0), node: chosen.node};
  hovered = null;
  paintAnew();
  point();
}

function enlarge(cell) {
  if (band || layout.bands === 1) return;
  const first = cell.shard - cell.shard % layout.columns;
  chosen = cell;
  turnTo({first, count: Math.min(layout.columns, facts.shards.length - first)});
}

function showTroubled() {
  const all = troubled(facts);
  const shown = all.slice(0, MOST_TROUBLED);
  const more = all.length - shown.length;
  list(find('#attention'), more ? [...shown, {more}] : shown,
       (one) => (one.more ? 'more' : one.shard.id),
       (one) => {
         if (one.more) return {element: make('li'), text: null};
         const text = make('button', {onclick: () => {
           turnTo(null);
           // After a split, ids may have gaps.
           choose({shard: facts.shards.findIndex(({id}) => id === one.shard.id), node: 0});
         }});
         return {element: make('li', {}, text), text};
       },
       ({element, text}, one) => {
         if (one.more) return say(element, `and ${count(one.more)} more`);
         say(text, `Shard ${one.shard.id}: ${one.text}`);
         mark(text, 'data-state', one.rank < 2 ? 'bad' : 'warn');
       });
}

// A split may insert a shard before the chosen one, which must not choose its neighbour.
function keepChosen(shards) {
  const chosenId = matrix.shards[chosen.shard]?.id;
  const shard = shards.findIndex(({id}) => id === chosenId) - (band?.first ?? 0);
  chosen = {...chosen, shard: Math.max(0, Math.min(shard, (band?.count ?? Infinity) - 1))};
}

export function showMatrix(newFacts) {
  if (awaitsSplitReports(newFacts)) return;
  const same = facts && NEEDED.every((name) => newFacts[name] === facts[name]);
  if (facts && !same) keepChosen(newFacts.shards);
  facts = {...newFacts};
  if (!same) {
    paintAnew();
    showTroubled();
  }
  point();
}

function cellUnder(event) {
  const box = canvas.getBoundingClientRect();
  return layout && cellAt(layout, event.clientX - box.left, event.clientY - box.top);
}

place.addEventListener('pointermove', (event) => {
  hovered = cellUnder(event);
  point();
});
place.addEventListener('pointerleave', () => {
  hovered = null;
  point();
});
place.addEventListener('focus', point);
place.addEventListener('blur', () => {
  isPinned = false;
  point();
});
// A finger does not hover, so a tap has to choose the cell.
place.addEventListener('click', (event) => {
  const cell = cellUnder(event);
  if (!cell) return;
  chosen = cell;
  enlarge(cell);
  choose(chosen);
});
place.addEventListener('keydown', (event) => {
  if (!layout || event.ctrlKey || event.metaKey || event.altKey) return;
  if (event.key === 'Escape') return turnTo(null);
  if (event.key === 'Enter') return enlarge(chosen);
  const next = cellAfter(layout, chosen, event.key);
  if (!next) return;
  event.preventDefault();
  choose(next);
});
find('#shards-all').addEventListener('click', () => {
  turnTo(null);
  place.focus();
});
new ResizeObserver(() => {
  paint();
  point();
}).observe(place);
matchMedia('(prefers-color-scheme: dark)').addEventListener('change', paint);
