// Numbers and moments for people.

const whole = new Intl.NumberFormat('en', {maximumFractionDigits: 0});
const UNITS = ['B', 'KiB', 'MiB', 'GiB', 'TiB', 'PiB'];

export const count = (number) => whole.format(number);

// Three figures are enough: 0.98, 9.87, 98.7, 987.
function short(number) {
  if (number >= 99.95 || number === 0) return whole.format(number);
  return number.toFixed(number >= 9.995 ? 1 : 2);
}

export function bytes(number) {
  let unit = 0;
  while (number >= 1000 && unit + 1 < UNITS.length) {
    number /= 1024;
    ++unit;
  }
  return `${unit === 0 ? whole.format(number) : short(number)} ${UNITS[unit]}`;
}

export const rate = (perSecond) =>
  `${perSecond >= 99.5 ? count(perSecond) : Number(perSecond.toFixed(1))}/s`;

export function duration(seconds) {
  if (seconds < 0.9995) return `${Number((seconds * 1000).toPrecision(2))} ms`;
  if (seconds < 99.5) return `${Number(seconds.toFixed(seconds < 9.95 ? 1 : 0))} s`;
  const minutes = Math.round(seconds / 60);
  if (minutes < 100) return `${minutes} min`;
  const hours = Math.round(minutes / 60);
  return hours < 72 ? `${hours} h` : `${Math.round(hours / 24)} days`;
}

export function deviation(share) {
  const percent = Math.round(share * 100);
  return percent === 0 ? '±0 %' : `${percent > 0 ? '+' : '−'}${count(Math.abs(percent))} %`;
}

export function moment(milliseconds) {
  const then = new Date(milliseconds);
  const time = then.toLocaleTimeString('en-GB');
  if (then.toDateString() === new Date().toDateString()) return time;
  const year = then.getFullYear() === new Date().getFullYear() ? undefined : 'numeric';
  return `${then.toLocaleDateString('en-GB', {day: 'numeric', month: 'short', year})} ${time}`;
}

export const capitalized = (text) => text.charAt(0).toUpperCase() + text.slice(1);

// The server's advice names commands and options. These have a counterpart on the page.
const PAGE_ADVICE = [
  ['run `decree move resume --all`', 'Resume all, in the overview, continues them'],
  ['`decree node list`', 'the table of nodes'],
  ['`decree plan --explain`', 'Plan'],
  ['; to go ahead, pass --force, or "safe":false', ''],
];
export const sentence = (text) =>
  `${capitalized(PAGE_ADVICE.reduce((all, [from, to]) => all.replace(from, to), text))}.`;

export const plural = (number, one, many = `${one}s`) =>
  `${count(number)} ${number === 1 ? one : many}`;

// The display form of `reason`, `outcome` or `error`. Older nodes send only the stored text.
export const displayText = (record, field) => record[`${field}_text`] ?? record[field];

// "shard 7", "the placement group"
export const shardName = (shard) =>
  shard === 'placement' ? 'the placement group' : `shard ${shard}`;
