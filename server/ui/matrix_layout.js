// Where the cells stand: a column a shard, a row a node, folded into bands like lines of text.

const PITCHES = [18, 16, 14, 12, 10, 8, 7, 6, 5];  // of a row, in pixels
const GOOD_HEIGHT = 400;
const WIDEST_CELL = 56;
const LABELLED = 12;  // rows of this height have room for the names of their nodes
const LEAST_OF_ONE_BAND = 14;

// Columns that are easy to count.
function columnsIn(room, shards) {
  if (room >= shards) return shards;
  const step = room >= 32 ? 16 : room >= 8 ? 8 : 1;
  return Math.max(1, Math.floor(room / step) * step);
}

function layoutWith(pitch, width, shards, nodes) {
  const labelled = pitch >= LABELLED;
  const left = labelled ? 60 : 46;
  const columns = columnsIn(Math.floor((width - left) / pitch), shards);
  const bands = Math.ceil(shards / columns);
  const room = Math.floor((width - left) / columns);
  const cellWidth = bands === 1 ? Math.min(room, Math.max(pitch, WIDEST_CELL)) : room;
  const top = labelled ? 16 : 0;
  const bandHeight = top + nodes * pitch + (labelled ? 8 : 6);
  return {pitch, labelled, left, top, columns, bands, cellWidth, bandHeight, shards, nodes,
          height: bands * bandHeight};
}

// The largest cells with which the matrix is one band, or else not too high.
export function layoutFor(width, shards, nodes) {
  const layouts = PITCHES.map((pitch) => layoutWith(pitch, width, shards, nodes));
  const fits = (layout) => layout.height <= GOOD_HEIGHT;
  return layouts.find((layout) => layout.bands === 1 && layout.pitch >= LEAST_OF_ONE_BAND) ??
    layouts.find(fits) ?? layouts.at(-1);
}

export function placeOf(layout, {shard, node}) {
  const band = Math.floor(shard / layout.columns);
  return {x: layout.left + (shard % layout.columns) * layout.cellWidth,
          y: band * layout.bandHeight + layout.top + node * layout.pitch};
}

// The cell at a point, or null.
export function cellAt(layout, x, y) {
  const column = Math.floor((x - layout.left) / layout.cellWidth);
  const band = Math.floor(y / layout.bandHeight);
  const node = Math.floor((y - band * layout.bandHeight - layout.top) / layout.pitch);
  const shard = band * layout.columns + column;
  const inside = column >= 0 && column < layout.columns && node >= 0 && node < layout.nodes &&
                 shard >= 0 && shard < layout.shards;
  return inside ? {shard, node} : null;
}

// Where a key leads from a cell; null: it is no key of the matrix.
export function cellAfter(layout, {shard, node}, key) {
  const last = layout.shards - 1;
  const steps = {
    ArrowLeft: [-1, 0], ArrowRight: [1, 0], ArrowUp: [0, -1], ArrowDown: [0, 1],
    PageUp: [-layout.columns, 0], PageDown: [layout.columns, 0],
    Home: [-shard, 0], End: [last - shard, 0],
  };
  if (!steps[key]) return null;
  let [to, row] = [shard + steps[key][0], node + steps[key][1]];
  if (row < 0 && shard >= layout.columns) [to, row] = [shard - layout.columns, layout.nodes - 1];
  const below = shard + layout.columns;
  if (row >= layout.nodes && below <= last) [to, row] = [below, 0];
  return {shard: Math.min(last, Math.max(0, to)),
          node: Math.min(layout.nodes - 1, Math.max(0, row))};
}
