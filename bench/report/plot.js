// What all plots are made of: axes, and figures that are drawn anew for each width.

const plots = [];  // {place, paint}
const LEAST_WIDTH = 280;  // where there is less, everything gets smaller

// `paint(width)` gives the SVG; it is asked again when the width changes, and for paper.
function plot(title, about, paint, ...more) {
  const place = make('div', {class: 'plot'});
  const figure = make('figure', {},
                      make('figcaption', {}, title && make('h3', {}, title), make('p', {}, about)),
                      place, ...more);
  plots.push({place, paint});
  return figure;
}

function paintAll(width) {
  for (const {place, paint} of plots) {
    const wide = Math.min(place.clientWidth, width ?? Infinity);
    if (wide > 0) place.replaceChildren(paint(Math.max(wide, LEAST_WIDTH)));
  }
}

const linear = (low, high, from, to) => (value) =>
  from + (value - low) / (high - low || 1) * (to - from);
const logarithmic = (low, high, from, to) => (value) =>
  linear(Math.log10(low), Math.log10(high), from, to)(Math.log10(Math.max(value, low)));

// Round steps from zero to at least the highest value.
function steps(high, wanted) {
  const rough = Math.max(high, 1e-9) / wanted;
  const decade = 10 ** Math.floor(Math.log10(rough));
  const step = [1, 2, 5, 10].find((factor) => factor * decade >= rough * 0.999) * decade;
  return Array.from({length: Math.ceil(high / step - 1e-9) + 1}, (_, i) => i * step);
}

// Round values of a logarithmic axis that has room for all values: 1, 2, 5, 10 or only 1, 10, 100.
function roundValues(values) {
  const seen = values.filter((value) => value > 0);
  const [low, high] = seen.length ? [Math.min(...seen), Math.max(...seen)] : [1, 10];
  const factors = high / low < 60 ? [1, 2, 5] : high / low < 2000 ? [1, 3] : [1];
  const ticks = [];
  let decade = Math.floor(Math.log10(low));
  for (; ticks.length < 2 || ticks.at(-1) < high; ++decade) {
    ticks.push(...factors.map((factor) => Number((factor * 10 ** decade).toPrecision(1))));
  }
  const first = ticks.findLastIndex((tick) => tick <= low);
  return ticks.slice(first, Math.max(first + 2, ticks.findIndex((tick) => tick >= high) + 1));
}

function picture(width, height, label) {
  return draw('svg', {viewBox: `0 0 ${width} ${height}`, role: 'img', 'aria-label': label});
}

const write = (x, y, text, kind) => draw('text', {x, y, class: kind}, text);

// Lines across, with what they stand for at their left.
function grid(svg, ticks, y, left, right, format) {
  for (const tick of ticks) {
    svg.append(draw('line', {class: 'grid', x1: left, x2: right, y1: y(tick), y2: y(tick)}),
               write(left - 6, y(tick) + 4, format(tick), 'end'));
  }
}

// Times from zero to `end` seconds, below `bottom`.
function timeAxis(svg, x, end, bottom, width) {
  const wanted = Math.max(2, Math.floor((x(end) - x(0)) / 90));
  const step = [5, 10, 15, 30, 60, 120, 300, 600, 1200, 3600]
    .find((one) => end / one <= wanted) ?? 7200;
  for (let at = 0; at <= end; at += step) {
    svg.append(write(x(at), bottom + 20, clock(at), 'middle'));
  }
  svg.append(write(width / 2, bottom + 38, 'Time, minutes:seconds', 'middle ink'));
}

// A row of dots for each phase on one logarithmic axis: {label, dots: [{value, text}], end}.
function dotRows(rows, width, label) {
  const [left, right, height] = [112, width - 58, 26];
  const values = rows.flatMap((row) => row.dots.map((dot) => dot.value));
  const ticks = roundValues(values);
  const x = logarithmic(ticks[0], ticks.at(-1), left, right);
  const bottom = rows.length * height + 4;
  const svg = picture(width, bottom + 18, label);
  let written = -Infinity;
  for (const tick of ticks) {
    svg.append(draw('line', {class: 'grid', x1: x(tick), x2: x(tick), y1: 0, y2: bottom}));
    if (x(tick) - written < 48) continue;
    written = x(tick);
    svg.append(write(written, bottom + 14, roundMs(tick), 'middle'));
  }
  rows.forEach((row, i) => {
    const y = i * height + height / 2 + 2;
    svg.append(write(0, y + 4, row.label, 'ink'), write(width, y + 4, row.end, 'end ink'));
    for (const {value, text} of row.dots) {
      svg.append(draw('circle', {class: 'dot', cx: x(value), cy: y, r: 3.5},
                      draw('title', {}, text)));
    }
  });
  return svg;
}

// Bars side by side for each phase, against their mean: {label, mean, bars: [{name, value, text}]}.
function barGroups(groups, width, label, format) {
  const [top, height, gap, left] = [14, 92, 18, 64];
  const most = Math.max(...groups.flatMap((group) => group.bars.map((bar) => bar.value)), 1);
  const y = linear(0, most, top + height, top);
  const bars = sum(groups.map((group) => group.bars.length));
  const wide = Math.min(24, (width - left - gap * (groups.length - 1)) / bars);
  const svg = picture(width, top + height + 34, label);
  grid(svg, [0, most], y, left, width, format);
  let x = left;
  for (const group of groups) {
    const from = x;
    for (const {name, value, text, out} of group.bars) {
      const kind = out ? 'bar out' : 'bar';
      svg.append(draw('rect', {class: kind, x: x + 1, width: wide - 2, y: y(value),
                               height: top + height - y(value)}, draw('title', {}, text)),
                 write(x + wide / 2, top + height + 13, name, 'middle'));
      x += wide;
    }
    svg.append(draw('line', {class: 'mean', x1: from - 3, x2: x + 3, y1: y(group.mean),
                             y2: y(group.mean)}),
               write((from + x) / 2, top + height + 29, group.label, 'middle ink'));
    x += gap;
  }
  return svg;
}
