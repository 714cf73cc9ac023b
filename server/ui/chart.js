// A small line chart in SVG: time to the right, the newest at the edge.
import {list, make, mark, say} from './dom.js';

const HEIGHT = 80;
const [LEFT, TOP, BOTTOM] = [56, 6, 16];
const SVG = 'http://www.w3.org/2000/svg';

function draw(parent, tag, attributes, text) {
  const element = document.createElementNS(SVG, tag);
  for (const [name, value] of Object.entries(attributes)) element.setAttribute(name, value);
  if (text !== undefined) element.textContent = text;
  parent.append(element);
}

// Marks on the axis: whole decades, or few round steps from zero.
function ticksOf(values, logarithmic) {
  const top = Math.max(...values, 0);
  if (logarithmic) {
    const least = values.length ? Math.min(...values) : 1e-3;
    const first = Math.floor(Math.log10(Math.max(least, 1e-5)));
    const last = Math.max(first + 1, Math.ceil(Math.log10(Math.max(top, 1e-2))));
    const step = Math.ceil((last - first) / 2);
    return [0, 1, 2].map((i) => 10 ** (first + i * step));
  }
  const rough = Math.max(top, 2) / 2;
  const decade = 10 ** Math.floor(Math.log10(rough));
  const step = [1, 2, 3, 5, 10].find((factor) => factor * decade >= rough) * decade;
  return [0, 1, 2].map((i) => i * step);
}

function pathOf(line, x, y) {
  let path = '';
  let pen = 'M';
  line.values.forEach((value, i) => {
    if (value !== null) path += `${pen}${x(i).toFixed(1)} ${y(value).toFixed(1)}`;
    pen = value === null ? 'M' : 'L';
  });
  return path;
}

// Each run of shaded points as [first, last].
function runsOf(shaded) {
  const runs = [];
  shaded.forEach((is, i) => {
    if (is && shaded[i - 1]) runs.at(-1)[1] = i;
    else if (is) runs.push([Math.max(0, i - 1), i]);
  });
  return runs;
}

function paint(svg, width, {times, shown, shaded, lines, logarithmic, format}) {
  const values = lines.flatMap((line) => line.values.filter((value) => value !== null));
  const ticks = ticksOf(values, logarithmic);
  const scale = logarithmic ? (value) => Math.log10(Math.max(value, ticks[0])) : (value) => value;
  const [low, high] = [scale(ticks[0]), scale(ticks.at(-1))];
  const now = times.at(-1) ?? 0;
  const x = (i) => width - (now - times[i]) / shown * (width - LEFT);
  const y = (value) =>
    HEIGHT - BOTTOM - (scale(value) - low) / (high - low) * (HEIGHT - BOTTOM - TOP);
  svg.replaceChildren();
  for (const [first, last] of runsOf(shaded)) {
    const from = Math.max(LEFT, x(first));
    draw(svg, 'rect', {class: 'moving', x: from, y: TOP, width: Math.max(1, x(last) - from),
                       height: HEIGHT - BOTTOM - TOP});
  }
  for (const tick of ticks) {
    draw(svg, 'line', {class: 'grid', x1: LEFT, x2: width, y1: y(tick), y2: y(tick)});
    draw(svg, 'text', {class: 'right', x: LEFT - 8, y: y(tick) + 4}, format(tick));
  }
  for (const line of lines) {
    const kind = `${line.kind}${line.dashed ? ' dashed' : ''}`;
    draw(svg, 'path', {class: kind, d: pathOf(line, x, y)});
  }
  if (!values.some((value) => value > 0)) {
    draw(svg, 'text', {class: 'middle', x: (LEFT + width) / 2, y: TOP + 17}, 'no requests');
  }
  draw(svg, 'text', {x: LEFT, y: HEIGHT - 3}, `${shown / 60} min ago`);
  draw(svg, 'text', {class: 'right', x: width, y: HEIGHT - 3}, 'now');
}

export function drawChart(figure, chart) {
  if (!figure.firstElementChild) {
    const svg = document.createElementNS(SVG, 'svg');
    svg.setAttribute('role', 'img');
    figure.append(make('figcaption', {}, make('span'), make('ul')), svg);
  }
  const [title, key] = figure.querySelector('figcaption').children;
  const svg = figure.querySelector('svg');
  say(title, chart.title);
  list(key, chart.key, (one) => one.kind, ({kind}) => ({element: make('li', {class: kind})}),
       (row, {text}) => say(row.element, text));
  const width = figure.clientWidth;
  mark(svg, 'viewBox', `0 0 ${width} ${HEIGHT}`);
  mark(svg, 'aria-label', `${chart.title}: ${chart.key.map((one) => one.text).join('; ')}`);
  paint(svg, width, chart);
}
