// A small line chart in SVG: time to the right, the newest at the edge.
import {list, make, mark, say} from './dom.js';

const [LEFT, TOP, BOTTOM] = [62, 6, 16];
const USUAL_SHARE = 0.9;  // of the points of a line, which a logarithmic axis must cover
const STEPS = Array.from({length: 36}, (_, i) =>
  Number(`${[1, 2, 5][i % 3]}e${Math.floor(i / 3) - 6}`));
const SVG = 'http://www.w3.org/2000/svg';

function draw(parent, tag, attributes, text) {
  const element = document.createElementNS(SVG, tag);
  for (const [name, value] of Object.entries(attributes)) element.setAttribute(name, value);
  if (text !== undefined) element.textContent = text;
  parent.append(element);
}

// Few round steps from zero.
function linearTicks(lines) {
  const rough = Math.max(...lines.flatMap((line) => line.values), 2) / 2;
  const decade = 10 ** Math.floor(Math.log10(rough));
  const step = [1, 2, 3, 5, 10].find((factor) => factor * decade >= rough) * decade;
  return [0, 1, 2].map((i) => i * step);
}

// Steps of 1, 2 and 5 around the usual and the newest values of each line. An axis that reached
// every spike would press the lines together for as long as the spike is in the history.
export function logarithmicTicks(lines) {
  const values = lines.flatMap((line) => {
    const known = line.values.filter((value) => value > 0);
    const sorted = [...known].sort((a, b) => a - b);
    const usual = sorted[Math.floor(USUAL_SHARE * (known.length - 1))];
    return known.length ? [sorted[0], usual, known.at(-1)] : [];
  });
  if (values.length === 0) values.push(1e-3, 1e-2);
  const first = Math.max(0, STEPS.findLastIndex((step) => step <= Math.min(...values)));
  const above = STEPS.filter((step) => step < Math.max(...values)).length;
  const last = Math.max(first + 2, above);
  return [first, Math.round((first + last) / 2), last].map((i) => STEPS[i]);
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

function paint(svg, width, height, {times, shown, shaded, lines, logarithmic, format}) {
  const values = lines.flatMap((line) => line.values.filter((value) => value !== null));
  const ticks = (logarithmic ? logarithmicTicks : linearTicks)(lines);
  const top = ticks.at(-1);
  const scale = (value) =>
    (logarithmic ? Math.log10(Math.min(Math.max(value, ticks[0]), top)) : value);
  const [low, high] = [scale(ticks[0]), scale(top)];
  const now = times.at(-1) ?? 0;
  const x = (i) => width - (now - times[i]) / shown * (width - LEFT);
  const y = (value) =>
    height - BOTTOM - (scale(value) - low) / (high - low) * (height - BOTTOM - TOP);
  svg.replaceChildren();
  for (const [first, last] of runsOf(shaded)) {
    const from = Math.max(LEFT, x(first));
    draw(svg, 'rect', {class: 'moving', x: from, y: TOP, width: Math.max(1, x(last) - from),
                       height: height - BOTTOM - TOP});
  }
  for (const tick of ticks) {
    draw(svg, 'line', {class: 'grid', x1: LEFT, x2: width, y1: y(tick), y2: y(tick)});
    draw(svg, 'text', {class: 'right', x: LEFT - 8, y: y(tick) + 4}, format(tick));
  }
  for (const line of lines) draw(svg, 'path', {class: line.kind, d: pathOf(line, x, y)});
  const peak = Math.max(...values, 0);
  const note = peak === 0 ? 'no requests' : peak > top && `peak ${format(peak)}`;
  if (note) draw(svg, 'text', {class: 'note', x: LEFT + 4, y: TOP + 12}, note);
  draw(svg, 'text', {x: LEFT, y: height - 3}, `${shown / 60} min ago`);
  draw(svg, 'text', {class: 'right', x: width, y: height - 3}, 'now');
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
  const [width, height] = [figure.clientWidth, svg.clientHeight];
  mark(svg, 'viewBox', `0 0 ${width} ${height}`);
  mark(svg, 'aria-label', `${chart.title}: ${chart.key.map((one) => one.text).join('; ')}`);
  paint(svg, width, height, chart);
}
