// The course of a run over one axis of time: what was served, how fast, and what moved meanwhile.

const PHASES = {
  warm_up: 'warm-up', baseline: 'baseline', moves: 'manual moves', add_node: 'nodes join',
  drain: 'a node drains', after: 'after', calm: 'calm', balance: 'balancing',
  split: 'shards split', settle: 'settling',
};
const NARROW = {...PHASES, moves: 'moves', add_node: 'joins', drain: 'drain'};
const MOVING = ['moves', 'add_node', 'drain', 'balance', 'split'];
const nameOf = (phase) => PHASES[phase] ?? 'peak throughput';

// With the moments at which they began and ended. What was done before the open load is none.
function phasesOf(run) {
  let from = 0;
  return (run.intervals ?? run.phases).filter(({phase}) => phase in PHASES).map((one) => {
    const phase = {...one, from, to: from + one.seconds};
    from = phase.to;
    return phase;
  });
}

// Bars in as few rows as keep them apart.
function rowsOf(moves) {
  const ends = [];
  return [...moves].sort((a, b) => a.from_s - b.from_s).map((move) => {
    const free = ends.findIndex((end) => end <= move.from_s);
    const row = free < 0 ? ends.length : free;
    ends[row] = move.to_s;
    return {...move, row};
  });
}

const pathOf = (values, x, y) =>
  `M${values.map((value, i) => `${x(i + 0.5).toFixed(1)} ${y(value).toFixed(1)}`).join('L')}`;

const idealRate = ({capacity}) =>
  (capacity?.ideal ? capacity.ideal * capacity.before.ops_per_s : 0);

// What two runs side by side have in common.
function scaleOf(runs) {
  const seconds = runs.flatMap((run) => [run, run.control_run ?? run])
    .map((run) => run.each_second);
  const pauses = runs.flatMap((run) => run.moved.map((move) => move.switch_pause_ms ?? 0));
  return {ops: Math.max(...seconds.flatMap((one) => one.ops), ...runs.map(idealRate), 1),
          latency: seconds.flatMap((one) => [...one.p50_ms, ...one.p999_ms]),
          pause: Math.max(...pauses, 2),
          end: Math.max(...runs.map((run) => phasesOf(run).at(-1).to))};
}

class Course {
  constructor(run, width, scale) {
    Object.assign(this, {run, width, scale, phases: phasesOf(run)});
    [this.left, this.right] = [54, width - 40];
    this.x = linear(0, scale.end, this.left, this.right);
    this.moves = rowsOf(run.moved.filter((move) => move.to_s > 0));
    this.rows = Math.max(1, ...this.moves.map((move) => move.row + 1));
    this.bottom = 34;  // of what was drawn
    this.svg = picture(width, 1, `Throughput and latency during ${run.moved.length} moves`);
  }

  // Room for the next part, with its name above it: its top and bottom.
  part(name, height) {
    const top = this.bottom + 30;
    this.bottom = top + height;
    this.svg.append(write(this.left, top - 9, name, 'ink'));
    return [top, this.bottom];
  }

  line(kind, values, y, name) {
    this.svg.append(draw('path', {class: kind, d: pathOf(values, this.x, y)}));
    if (name) this.names.push({name, kind, y: y(median(values.slice(-5)))});
  }

  // Beside the ends of their lines, but not on each other.
  writeNames() {
    let last = -Infinity;
    for (const {name, kind, y} of this.names.sort((a, b) => a.y - b.y)) {
      last = Math.max(y + 4, last + 12);
      this.svg.append(write(this.right + 5, last, name, `name ${kind}`));
    }
  }

  operations() {
    const [top, bottom] = this.part('Operations per second', this.run.capacity?.ideal ? 190 : 96);
    const ticks = steps(this.scale.ops, 3);
    const y = linear(0, ticks.at(-1), bottom, top);
    grid(this.svg, ticks, y, this.left, this.right, count);
    this.names = [];
    if (this.run.control_run) this.line('control', this.run.control_run.each_second.ops, y);
    this.line('main', this.run.each_second.ops, y);
    if (this.run.capacity?.ideal) this.levels(y);
  }

  // The mean throughput before and after the join, and the ideal.
  levels(y) {
    const {before, after, ideal} = this.run.capacity;
    const level = (kind, side, rate) => this.svg.append(
      draw('path', {class: kind, d: `M${this.x(side.from_s)} ${y(rate)}H${this.x(side.to_s)}`}));
    for (const side of [before, after]) {
      level('thin level', side, side.ops_per_s);
      this.svg.append(write(this.x(side.to_s) - 4, y(0) - 6,
                            `${side.nodes} nodes: ${count(side.ops_per_s)}`, 'end ink'));
    }
    if (ideal === 1) return;
    level('control', after, idealRate(this.run));
    this.svg.append(write(this.x(after.to_s) + 5, y(idealRate(this.run)) + 4, 'ideal'));
  }

  latency() {
    const [top, bottom] = this.part('Latency', 150);
    const ticks = roundValues(this.scale.latency);
    const y = logarithmic(ticks[0], ticks.at(-1), bottom, top);
    grid(this.svg, ticks, y, this.left, this.right, roundMs);
    this.names = [];
    if (this.run.control_run) this.line('control', this.run.control_run.each_second.p99_ms, y);
    this.line('thin', this.run.each_second.p999_ms, y, 'p99.9');
    this.line('thin', this.run.each_second.p50_ms, y, 'p50');
    this.line('main', this.run.each_second.p99_ms, y, 'p99');
    this.writeNames();
  }

  moving() {
    const each = Math.min(9, 110 / this.rows);
    const height = Math.max(18, this.rows * each);
    const [top] = this.part('Moves, start to finish', height);
    for (const move of this.moves) {
      const from = this.x(Math.max(0, move.from_s));
      const text = move.kind === 'split' ? `shard ${move.shard} splits` :
        `shard ${move.shard}: ${move.from ? `node ${move.from}` : 'new replica'} `
        + `to node ${move.to}, ${mib(move.bytes)} in ${short(move.to_s - move.from_s)} s`;
      const good = move.done || move.running;
      this.svg.append(draw('rect', {class: good ? 'move' : 'move back', x: from,
                                    width: Math.max(2, this.x(move.to_s) - from),
                                    y: top + move.row * each, height: Math.max(1.5, each - 2)},
                           draw('title', {}, good ? text : `${text}, rolled back`)));
    }
  }

  pauses() {
    const [top, bottom] = this.part('Write pause at the end of each move', 44);
    const ticks = steps(this.scale.pause, 2);
    const y = linear(0, ticks.at(-1), bottom, top);
    grid(this.svg, ticks, y, this.left, this.right, roundMs);
    for (const {shard, to_s: at, switch_pause_ms: pause} of this.moves) {
      if (pause === null) continue;
      this.svg.append(draw('line', {class: 'pause', x1: this.x(at), x2: this.x(at), y1: bottom,
                                    y2: y(pause)}),
                      draw('circle', {class: 'dot', cx: this.x(at), cy: y(pause), r: 2.5},
                           draw('title', {}, `shard ${shard}: ${ms(pause)}`)));
    }
  }

  failures() {
    const {failed} = this.run.each_second;
    const most = Math.max(0, ...failed);
    const name = `Failed requests${most ? ' per second' : ': none'}`;
    const [top, bottom] = this.part(name, most && 36);
    if (most === 0) return;
    const y = linear(0, most, bottom, top);
    grid(this.svg, [0, most], y, this.left, this.right, count);
    for (const [second, number] of [...failed.entries()].filter(([, one]) => one > 0)) {
      const height = Math.max(2, bottom - y(number));
      this.svg.append(draw('rect', {class: 'back failed', x: this.x(second), y: bottom - height,
                                    height, width: Math.max(2, this.x(1) - this.x(0))}));
    }
  }

  // Each in a row of its own, so that no label covers another.
  events() {
    const events = this.run.events ?? [];
    if (events.length === 0) return;
    const [top] = this.part('Nodes', 14 * events.length);
    events.forEach(({at_s: at, node, state}, row) => {
      const [x, y] = [this.x(at), top + 14 * row + 6];
      const side = x > this.width / 2 ? -1 : 1;
      this.svg.append(draw('circle', {class: 'dot event', cx: x, cy: y, r: 3}),
                      write(x + 7 * side, y + 4, `node ${node} ${state}`, side < 0 ? 'end' : ''));
    });
  }

  // Behind everything: where shards moved, and the names of the phases in two rows if need be.
  shades() {
    const ends = [0, 0];
    const behind = [];
    for (const phase of this.phases) {
      const [from, to] = [this.x(phase.from), this.x(phase.to)];
      const name = phase.phase === 'calm' && to - from < 60 ? '' :
        (this.width < 560 ? NARROW : PHASES)[phase.phase];
      const half = name.length * 3.2;
      const middle = Math.min(Math.max((from + to) / 2, half), this.width - half);
      const row = middle - half > ends[0] + 6 ? 0 : 1;
      ends[row] = middle + half;
      const kind = MOVING.includes(phase.phase) ? 'shade moving' : 'shade';
      behind.push(draw('rect', {class: kind, x: from + 0.5, y: 30,
                                width: Math.max(1, to - from - 1),
                                height: this.bottom - 30}),
                  write(middle, row ? 25 : 11, name, 'middle ink'));
    }
    this.svg.prepend(...behind);
  }

  axis() {
    timeAxis(this.svg, this.x, this.scale.end, this.bottom, this.width);
    this.svg.setAttribute('viewBox', `0 0 ${this.width} ${this.bottom + 44}`);
  }

  // A line at the second under the pointer, and `say(second)`.
  follow(say) {
    const cursor = draw('line', {class: 'cursor', y1: 30, y2: this.bottom, visibility: 'hidden'});
    this.svg.append(cursor);
    this.svg.addEventListener('pointermove', (event) => {
      const scale = this.width / this.svg.clientWidth;
      const at = (event.offsetX * scale - this.left) / (this.right - this.left) * this.scale.end;
      const second = Math.floor(at);
      const there = second >= 0 && second < this.run.each_second.ops.length;
      cursor.setAttribute('visibility', there ? 'visible' : 'hidden');
      for (const end of ['x1', 'x2']) cursor.setAttribute(end, this.x(second + 0.5));
      if (there) say(second);
    });
  }

  paint(say) {
    this.operations();
    this.latency();
    this.moving();
    this.pauses();
    this.events();
    this.failures();
    this.shades();
    this.axis();
    this.follow(say);
    return this.svg;
  }
}

function courseOf(run, title, scale = scaleOf([run])) {
  const about = 'Each point is one second. Shading marks phases with moves.'
    + (run.control_run ? ' Dashed: throughput and p99 of the control run, without moves.' : '');
  const words = make('p', {class: 'readout'}, 'Hover over the chart for per-second values.');
  const say = (second) => {
    const one = run.each_second;
    const phase = phasesOf(run).find(({to}) => second < to);
    words.textContent = `${clock(second)}, ${PHASES[phase?.phase] ?? 'after'}: `
      + `${count(one.ops[second])} operations; p50 ${ms(one.p50_ms[second])}, `
      + `p99 ${ms(one.p99_ms[second])}, p99.9 ${ms(one.p999_ms[second])}; `
      + `${count(one.failed[second])} failed`;
  };
  return plot(title, about, (width) => new Course(run, width, scale).paint(say), words);
}
