// The page of one run of `decree bench rebalance --paired`.

/* global count, draw, failuresOf, grid, linear, loadOf, make, mib, ms, picture, plot, plural,
   section, short, steps, table, targetTable, timeAxis, times, verdicts, write */
/* exported pairedPage */

const endOf = (one) => one.from_s + one.seconds;

// The rate of each window: bars if windows alternate, and a line for each cluster in a join.
function windowChart({windows, control_windows: control}, width, label) {
  const [left, right, top, bottom] = [54, width - 16, 26, 246];
  const [begin, end] = [windows[0].from_s, endOf(windows.at(-1))];
  const x = linear(begin, end, left, right);
  const rates = [...windows, ...control ?? []].map((one) => one.ops_per_s);
  const ticks = steps(Math.max(1, ...rates), 4);
  const y = linear(0, ticks.at(-1), bottom, top);
  const svg = picture(width, bottom + 44, label);
  grid(svg, ticks, y, left, right, count);
  svg.append(write(left, top - 12, 'Operations per second', 'ink'));
  const box = (kind, from, to, upper, ...children) => draw(
    'rect', {class: kind, x: x(from), width: x(to) - x(from), y: upper, height: bottom - upper},
    ...children);
  if (control) {
    const join = windows.filter(({kind}) => kind === 'add_node');
    const after = windows.find(({kind}) => kind === 'after');
    const line = (kind, all) => draw('path', {class: kind, d: `M${all.map((one, i) =>
      `${x(windows[i].from_s + one.seconds / 2)} ${y(one.ops_per_s)}`).join('L')}`});
    svg.append(box('moving', join[0].from_s, endOf(join.at(-1)), top),
               draw('line', {class: 'grid', x1: x(after.from_s), x2: x(after.from_s), y1: top,
                             y2: bottom}),
               write(x(after.from_s) + 5, bottom - 6, 'measured from here'),
               line('control', control), line('main', windows));
  } else {
    svg.append(...windows.map((one) => box(
      one.kind === 'moves' ? 'move' : 'calm', one.from_s, endOf(one), y(one.ops_per_s),
      draw('title', {}, `${count(one.ops_per_s)} operations/s, p99 ${ms(one.p99_ms)}, `
        + `${mib(one.bytes_moved)} moved`))));
  }
  timeAxis(svg, (at) => x(begin + at), end - begin, bottom, width);
  return svg;
}

const PAIRED_RATIOS = {capacity: 'throughput after the join', throughput: 'throughput', p99: 'p99'};

function ratioSection({paired}) {
  const rows = Object.entries(PAIRED_RATIOS).filter(([field]) => paired[field])
    .map(([field, name]) => {
      const {ratio, low, high} = paired[field];
      const when = field === 'capacity' ? '' : paired.capacity ? ' during the join' : ' with moves';
      return [name + when, times(ratio), `${low.toFixed(2)} to ${high.toFixed(2)}`];
    });
  rows.push(['data moved', `${mib(paired.bytes_per_s)}/s`, '']);
  if (paired.cpu_ns_per_byte) {
    const {mean, low, high} = paired.cpu_ns_per_byte;
    rows.push(['extra CPU time per byte moved', `${short(mean)} ns`,
               `${short(low)} to ${short(high)}`]);
  }
  const base = paired.capacity ? 'the control cluster at the same time' :
    'the calm windows on both sides';
  return section('Figures', table(['', 'measured', '95% interval'], rows),
                 make('small', {}, `×: relative to ${base}.`));
}

function pairedPage(report) {
  const {paired, settings} = report;
  if (!paired) return [make('h1', {}, 'The run failed before its last window')];
  document.title = 'Decree: a paired measurement of rebalancing';
  const shaded = settings.grow ? 'Shading marks the join.' : 'No node joins in the shaded time.';
  const green = settings.moves ? `Green windows have up to ${plural(settings.moves, 'move')}` :
    'Green windows would have moves';
  const about = paired.capacity ? `Dashed: the control cluster, at the same time. ${shaded}` :
    `Each bar is a window. ${green}, and gray ones are calm.`;
  const failed = failuresOf(report) + (report.control_run?.failed ?? 0);
  return [
    make('h1', {}, report.headline),
    plot(undefined, about, (width) => windowChart(paired, width, report.headline)),
    make('p', {class: 'lead'},
         `${settings.nodes} nodes with ${settings.shards} shards, all on one machine. `
         + `${loadOf(report)} ${plural(failed, 'request')} failed.`),
    verdicts(report),
    ratioSection(report),
    targetTable(report.targets),
  ];
}
