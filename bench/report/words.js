// Elements, and how figures are written.

function fill(element, attributes, children) {
  for (const [name, value] of Object.entries(attributes)) {
    if (value !== undefined && value !== null) element.setAttribute(name, value);
  }
  element.append(...children.filter((child) => child !== undefined && child !== null));
  return element;
}

const make = (tag, attributes = {}, ...children) =>
  fill(document.createElement(tag), attributes, children);
const draw = (tag, attributes = {}, ...children) =>
  fill(document.createElementNS('http://www.w3.org/2000/svg', tag), attributes, children);

const whole = new Intl.NumberFormat('en', {maximumFractionDigits: 0});
const count = (number) => whole.format(number);

// Three digits are enough: 0.98, 9.87, 98.7, 987.
function short(number) {
  const size = Math.abs(number);
  if (size >= 99.95 || number === 0) return count(number);
  return number.toFixed(size >= 9.995 ? 1 : 2);
}

const ms = (number) => (number < 1000 ? `${short(number)} ms` : `${short(number / 1000)} s`);
const roundMs = (number) => (number < 1000 ? `${number} ms` : `${number / 1000} s`);
const mib = (bytes) => `${short(bytes / 2 ** 20)} MiB`;
const times = (ratio) => (typeof ratio === 'number' ? `${ratio.toFixed(2)} ×` : '–');
const plural = (number, one, many = `${one}s`) => `${count(number)} ${number === 1 ? one : many}`;
const spaced = (name) => name.replaceAll('_', ' ');

function clock(seconds) {
  const rest = Math.round(seconds) % 60;
  return `${Math.floor(Math.round(seconds) / 60)}:${String(rest).padStart(2, '0')}`;
}

const sum = (numbers) => numbers.reduce((a, b) => a + b, 0);

function median(numbers) {
  const sorted = [...numbers].sort((a, b) => a - b);
  const middle = sorted.length >> 1;
  return sorted.length % 2 ? sorted[middle] : (sorted[middle - 1] + sorted[middle]) / 2;
}

// The first column names the row, the others are figures. A cell is text or an element; a row with
// one cell is the heading of those below it.
function table(head, rows) {
  const line = (cells, tag) => make('tr', {}, ...cells.map((cell, i) =>
    make(i === 0 ? 'th' : tag, {colspan: cells.length === 1 ? head.length : undefined}, cell)));
  return make('div', {class: 'wide'},
              make('table', {}, make('thead', {}, line(head, 'th')),
                   make('tbody', {}, ...rows.map((cells) => line(cells, 'td')))));
}

// Names and values. Objects are left out, and so is null, which marks what was not measured.
function facts(title, object) {
  const isPlain = (value) => typeof value !== 'object';
  const plain = Object.entries(object ?? {}).filter(([, value]) =>
    (Array.isArray(value) ? value.length > 0 && value.every(isPlain) : isPlain(value)));
  if (plain.length === 0) return undefined;
  return make('div', {}, make('h3', {}, title), make('dl', {}, ...plain.flatMap(([name, value]) => [
    make('dt', {}, spaced(name)),
    make('dd', {}, typeof value === 'number' ? String(Number(value.toFixed(3))) : String(value)),
  ])));
}

const section = (title, ...children) =>
  make('section', {}, make('h2', {}, title), ...children);
