// Several runs of one command: medians and spread, and two of them side by side.

const latencies = (group, all) => [[group, 'p50, ms', all.p50_ms], [group, 'p99, ms', all.p99_ms],
                                   [group, 'p99.9, ms', all.p999_ms]];

const BASES = {ratios_to_baseline: 'baseline', ratios_to_control: 'the control run'};

function ratiosOf(report, phase, group) {
  return Object.entries(BASES).flatMap(([base, words]) => {
    const ratio = report[base]?.[phase] ?? {};
    return [[group, `throughput vs ${words}`, ratio.throughput],
            [group, `p99 vs ${words}`, ratio.p99]];
  });
}

function movesOf(report, phase, group) {
  const moves = report[phase];
  return moves?.done === undefined ? [] : [
    [group, 'MiB/s moved', moves.bytes_per_s / 2 ** 20],
    [group, 'seconds per move, median', moves.move_median_s],
    [group, 'write pause, median ms', moves.switch_pause_waited_median_ms],
    [group, 'write pause, max ms', moves.switch_pause_max_ms]];
}

const pairedFigures = (report) => [
  ...Object.entries(PAIRED_RATIOS).map(([field, name]) =>
    ['paired', `${name}, ratio`, report.paired?.[field]?.ratio]),
  ['paired', 'MiB/s moved', report.paired && report.paired.bytes_per_s / 2 ** 20],
  ['paired', 'extra CPU ns per byte moved', report.paired?.cpu_ns_per_byte?.mean],
  ['all phases', 'failed requests', failuresOf(report)]];

// What is compared: [group, name, value] each.
const FIGURES = {
  rebalance: (report) => [
    ...report.phases.filter(({phase}) => phase !== 'warm_up').flatMap((one) => {
      const group = nameOf(one.phase);
      return [[group, 'operations/s', one.ops_per_s], ...latencies(group, one.all),
              [group, 'throughput vs calm', one.to_calm?.throughput],
              [group, 'p99 vs calm', one.to_calm?.p99],
              ...ratiosOf(report, one.phase, group), ...movesOf(report, one.phase, group)];
    }),
    ['scale-out', 'throughput after vs before', report.capacity?.ratio],
    ['scale-out', 'seconds until 90% of the gain', report.capacity?.gain_90_s],
    ['scale-out', 'seconds until the moves end', report.capacity?.moves_end_s],
    ['scale-out', 'bytes moved vs minimum', report.filling?.bytes_of_least],
    ['scale-out', 'replicas from the mean', report.filling?.furthest_from_mean],
    ['all phases', 'failed requests', failuresOf(report)]],
  move: (report) => [
    ['cp and sync', 'MiB/s', report.copy_mib_per_s],
    ...Object.entries(STAGES).flatMap(([stage, group]) => [
      [group, 'MiB/s', report[stage].mib_per_s],
      [group, 'vs cp and sync', report[stage].of_copy]])],
};

// Those of `put`, `get` and `ycsb` are medians already.
const servedFigures = (report) => report.results.flatMap((one) => {
  const group = workloadOf(one);
  return [[group, 'operations/s', one.ops_per_s.median],
          ...latencies(group, {p50_ms: one.p50_ms?.median, p99_ms: one.p99_ms?.median,
                               p999_ms: one.p999_ms?.median})];
});

// Rows for table(): `cells` makes them of a figure's values, each at the place of its run.
function figureRows(reports, cells) {
  const groups = new Map();
  for (const [run, report] of reports.entries()) {
    const figuresOf = report.settings?.paired ? pairedFigures : FIGURES[report.benchmark];
    for (const [group, name, value] of (figuresOf ?? servedFigures)(report)) {
      if (value === undefined || value === null) continue;
      const figures = groups.get(group) ?? groups.set(group, new Map()).get(group);
      (figures.get(name) ?? figures.set(name, []).get(name))[run] = value;
    }
  }
  return [...groups].flatMap(([group, figures]) =>
    [[group], ...[...figures].map(([name, values]) => [name, ...cells(values)])]);
}

// Each run a dot between nothing and the most, the median a stroke.
function spread(values) {
  const most = Math.max(...values, 1e-9);
  const at = (value) => `${(4 + 92 * value / most).toFixed(1)}%`;
  const middle = at(median(values));
  return draw('svg', {class: 'inline', 'aria-hidden': 'true'},
              draw('line', {class: 'grid', x1: '4%', x2: '96%', y1: 7, y2: 7}),
              draw('line', {class: 'mean', x1: middle, x2: middle, y1: 1, y2: 13}),
              ...values.map((value) => draw('circle', {class: 'dot', cx: at(value), cy: 7, r: 3})));
}

function summaryTable(reports) {
  const cells = (values) => [short(median(values)), short(Math.min(...values)),
                             short(Math.max(...values)), spread(values)];
  const rows = figureRows(reports, (values) => cells(Object.values(values)));
  return section('Medians and spread', table(['', 'median', 'min', 'max', 'each run'], rows));
}

const settingsThatDiffer = (a, b) =>
  Object.keys({...a.settings, ...b.settings})
    .filter((name) => String(a.settings[name]) !== String(b.settings[name]))
    .map((name) => `${spaced(name)} ${a.settings[name] ?? '–'} and ${b.settings[name] ?? '–'}`);

function pairTable(a, b) {
  const one = (value) => (value === undefined ? '–' : short(value));
  const cells = ([first, second]) =>
    [one(first), one(second), first > 0 && second !== undefined ? times(second / first) : '–'];
  return table(['', a.file, b.file, 'second / first'], figureRows([a, b], cells));
}

// Two runs that can be chosen, on the same scales.
function sideBySide(reports) {
  const place = make('div', {});
  const choices = [0, 1].map((at) => {
    const choice = make('select', {'aria-label': `run ${at + 1}`},
                        ...reports.map(({file}, i) => make('option', {value: i}, file)));
    choice.value = at;
    return choice;
  });
  const show = () => {
    const [a, b] = choices.map((choice) => reports[choice.value]);
    const different = settingsThatDiffer(a, b);
    plots.length = 0;
    place.replaceChildren(make('p', {}, different.length
      ? `Settings differ: ${different.join('; ')}.` : 'Both runs used the same settings.'));
    for (const {file, system, about} of [a, b].filter((run) => run.system)) {
      place.append(make('p', {}, `${file} measures ${system}. ${about}`));
    }
    if (a.settings.paired || b.settings.paired) {
      place.append(make('div', {class: 'pair'}, ...[a, b].filter((run) => run.paired).map((run) =>
        plot(run.file, run.headline, (width) => windowChart(run.paired, width, run.headline)))));
    } else if (a.benchmark === 'rebalance') {
      const scale = scaleOf([a, b]);
      place.append(make('div', {class: 'pair'},
                        ...[a, b].map((run) => courseOf(run, run.file, scale))));
    }
    place.append(pairTable(a, b));
    paintAll();
  };
  choices.forEach((choice) => choice.addEventListener('change', show));
  queueMicrotask(show);  // when the page has it
  return section('Side by side',
                 make('p', {class: 'choices'}, choices[0], ' and ', choices[1]), place);
}

function comparePage(reports) {
  const [{benchmark}] = reports;
  document.title = `Decree: ${reports.length} runs of bench ${benchmark}`;
  return [make('h1', {}, `${count(reports.length)} runs of bench ${benchmark}`),
          reports.length > 2 ? summaryTable(reports) : undefined, sideBySide(reports)];
}
