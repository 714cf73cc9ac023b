// Draws the cells. Kinds differ in shape as well as in colour, down to a few pixels.
import {KINDS} from './model.js';
import {placeOf} from './matrix_layout.js';

export function coloursOf(element) {
  const style = getComputedStyle(element);
  const names = [...KINDS, 'soft', 'ground'];
  const valueOf = (name) => style.getPropertyValue(`--${name}`).trim();
  return Object.fromEntries(names.map((name) => [name, valueOf(name)]));
}

function fill(context, x, y, width, height, radius) {
  if (radius < 1) return context.fillRect(x, y, width, height);
  context.beginPath();
  context.roundRect(x, y, width, height, radius);
  context.fill();
}

function ring(context, x, y, width, height, radius, line) {
  context.lineWidth = line;
  context.beginPath();
  context.roundRect(x + line / 2, y + line / 2, width - line, height - line, radius);
  context.stroke();
}

// A plus for what comes, a minus for what goes.
function sign(context, x, y, width, height, isPlus, colour) {
  const size = Math.round(Math.min(width, height) * 0.26);
  const [cx, cy] = [x + width / 2, y + height / 2];
  context.strokeStyle = colour;
  context.lineWidth = 2;
  context.beginPath();
  context.moveTo(cx - size, cy);
  context.lineTo(cx + size, cy);
  if (isPlus) {
    context.moveTo(cx, cy - size);
    context.lineTo(cx, cy + size);
  }
  context.stroke();
}

// One cell; `context` is scaled to CSS pixels.
export function paintCell(context, kind, x, y, width, height, colours) {
  const radius = height >= 10 ? 2.5 : 0;
  const line = height >= 10 ? 1.5 : 1;
  context.fillStyle = context.strokeStyle = colours[kind];
  if (kind === 'none') {
    const dot = height >= 10 ? 2 : 1;
    context.fillRect(x + (width - dot) / 2, y + (height - dot) / 2, dot, dot);
  } else if (kind === 'learner') {
    ring(context, x, y, width, height, radius, line);
  } else if (kind === 'silent') {
    ring(context, x, y, width, height, radius, line);
    context.beginPath();
    context.moveTo(x + 1, y + height - 1);
    context.lineTo(x + width - 1, y + 1);
    context.stroke();
  } else if (kind === 'splitting') {
    const half = (width - 2 * line) / 2;
    for (const left of [x, x + width - half]) fill(context, left, y, half, height, radius);
  } else if (kind === 'lagging') {
    ring(context, x, y, width, height, radius, line);
    fill(context, x, y + height / 2, width, height / 2, 0);
  } else {
    fill(context, x, y, width, height, radius);
    if (kind === 'incoming' || kind === 'outgoing') {
      if (height >= 10) sign(context, x, y, width, height, kind === 'incoming', colours.ground);
    }
  }
}

function paintLabels(context, layout, matrix, colours) {
  context.fillStyle = colours.soft;
  context.font = '11px system-ui, sans-serif';
  for (let band = 0; band < layout.bands; ++band) {
    const top = band * layout.bandHeight + layout.top;
    const first = band * layout.columns;
    context.textBaseline = 'middle';
    if (!layout.labelled) {
      context.fillText(matrix.shards[first].id, 0, top + layout.nodes * layout.pitch / 2);
      continue;
    }
    matrix.nodes.forEach((node, n) =>
      context.fillText(`node ${node.id}`, 0, top + (n + 0.5) * layout.pitch));
    context.textBaseline = 'alphabetic';
    const step = layout.cellWidth >= 28 ? 1 : 8;
    for (let s = first; s < Math.min(layout.shards, first + layout.columns); s += step) {
      context.fillText(matrix.shards[s].id, placeOf(layout, {shard: s, node: 0}).x, top - 5);
    }
  }
}

export function paintMatrix(canvas, layout, matrix, colours) {
  const scale = window.devicePixelRatio || 1;
  const width = layout.left + layout.columns * layout.cellWidth;
  canvas.width = Math.round(width * scale);
  canvas.height = Math.round(layout.height * scale);
  canvas.style.width = `${width}px`;
  canvas.style.height = `${layout.height}px`;
  const context = canvas.getContext('2d');
  context.scale(scale, scale);
  paintLabels(context, layout, matrix, colours);
  const gap = layout.pitch >= 10 ? 2 : 1;
  const [cellWidth, cellHeight] = [layout.cellWidth - gap, layout.pitch - gap];
  // By kind, so that the colour changes a few times and not with each of thousands of cells.
  KINDS.forEach((kind, code) => {
    for (let i = 0; i < matrix.cells.length; ++i) {
      if (matrix.cells[i] !== code) continue;
      const node = i % layout.nodes;
      const {x, y} = placeOf(layout, {shard: (i - node) / layout.nodes, node});
      paintCell(context, kind, x, y, cellWidth, cellHeight, colours);
    }
  });
}
