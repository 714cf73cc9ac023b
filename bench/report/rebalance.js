// The page of one run of `decree bench rebalance`.

const phaseNamed = (run, name) => run.phases.find(({phase}) => phase === name);

// What a phase is compared with: the control run if there was one.
const comparedWith = (report) =>
  (report.ratios_to_control ? ['ratios_to_control', 'the control run'] :
    ['ratios_to_baseline', 'the baseline']);

function verdict(name, value, about, good) {
  const state = good === undefined ? undefined : good ? 'good' : 'bad';
  return make('div', {'data-state': state}, make('dt', {}, name),
              make('dd', {}, make('b', {}, value), make('small', {}, about)));
}

function headline(report) {
  const moved = report.moved.filter((move) => move.done).length;
  const failed = sum(report.phases.map((phase) => phase.failed));
  return `Shards moved ${plural(moved, 'time')} under ${count(report.offered_ops_per_s)} `
    + 'operations per second; '
    + `${failed ? count(failed) : 'no'} request${failed > 1 ? 's' : ''} failed`;
}

function verdicts(report) {
  const {history, digests, targets, moves} = report;
  const reached = targets.filter(({met}) => met).length;
  const [ratios, base] = comparedWith(report);
  const phase = phaseNamed(report, 'moves');
  const list = [
    verdict('History', history.linearizable ? 'linearizable' : 'not linearizable',
            `${count(history.operations)} operations checked, `
            + `${count(history.violations)} violations`,
            history.linearizable),
    verdict('Replicas', digests.unequal ? `${digests.unequal} shards differ` : 'all equal',
            `${digests.shards} shards, compared by digest before and after`, digests.unequal === 0),
    verdict('Targets', `${reached} of ${targets.length} met`, 'listed below',
            reached === targets.length),
  ];
  if (phase) {
    const ratio = report[ratios].moves?.p99;
    list.push(verdict('p99 during moves', ms(phase.all.p99_ms),
                      ratio ? `${times(ratio)} ${base}` : 'no baseline'));
  }
  list.push(verdict('Cutover pause', ms(moves.switch_pause_waited_median_ms),
                    `median of ${moves.switch_pauses_waited} cutovers that delayed writes, in `
                    + `${moves.switch_pauses} manual moves`));
  return make('dl', {class: 'verdicts'}, ...list);
}

function phaseTable(report) {
  const [ratios, base] = comparedWith(report);
  const row = (phase) => [
    nameOf(phase.phase), clock(phase.seconds), count(phase.ops_per_s),
    ms(phase.all.p50_ms), ms(phase.all.p99_ms), ms(phase.all.p999_ms), count(phase.failed),
    times(report[ratios][phase.phase]?.throughput), times(report[ratios][phase.phase]?.p99)];
  return section('Phase by phase',
                 table(['', 'duration', 'operations/s', 'p50', 'p99', 'p99.9', 'failed',
                        'throughput ×', 'p99 ×'], report.phases.map(row)),
                 make('small', {}, `×: relative to ${base}.`));
}

function silence(report) {
  const rows = phasesOf(report).map((phase) => ({
    label: PHASES[phase.phase],
    end: ms(phase.longest_gap_ms),
    dots: phase.longest_gaps_ms.map((value, shard) =>
      ({value, text: `shard ${shard}: ${ms(value)}`})),
  }));
  return plot('Longest response gap per shard',
              'Each dot is the longest time without a response from one shard. '
              + 'The maximum is on the right.',
              (width) => dotRows(rows, width, 'Longest response gap per shard and phase'));
}

// The mean is that of the disks that take part: a drained one does not.
function diskLoad(report, figure, title, format) {
  const groups = report.disks.filter(({phase}) => phase !== 'warm_up').map(({phase, disks}) => ({
    label: PHASES[phase].replace(/^a node /, '').replace(/^manual /, ''),
    mean: sum(disks.map((disk) => disk[figure])) / disks.filter(({state}) => state === 'up').length,
    bars: disks.map((disk) => ({
      name: disk.disk ? `${disk.node}.${disk.disk}` : disk.node,
      value: disk[figure], out: disk.state !== 'up',
      text: `node ${disk.node}, disk ${disk.disk ?? 0}, ${disk.state}: `
        + `${format(disk[figure])}, ${disk.replicas} replicas`,
    })),
  }));
  return plot(title, 'Measured at the end of each phase; the line is the mean.',
              (width) => barGroups(groups, width, title));
}

function targetTable(targets) {
  const mark = (met) => make('span', {'data-state': met ? 'good' : 'bad'}, met ? '✓ yes' : '✗ no');
  return section('Targets', table(
    ['', 'target', 'measured', 'met'],
    targets.map(({target, target_text: label, wanted, reached, met}) =>
      [label ?? target, wanted.replace('>=', '≥').replace('<=', '≤'),
       reached === null ? '–' : short(reached), mark(met)])));
}

const problemsOf = (report) => [...(report.problems ?? []), ...(report.complaints ?? []),
                                ...(report.control_run?.problems ?? [])];

// Of another system, which is seen from outside only. Release 0.1.0 wrote such reports for Redis.
function peerPage(report) {
  document.title = `${report.system}: a live rebalance`;
  return [make('h1', {}, headline(report)), make('p', {class: 'lead'}, report.about),
          section('Second by second', courseOf(report)), phaseTable(report)];
}

function rebalancePage(report) {
  if (report.system) return peerPage(report);
  document.title = 'Decree: a live rebalance';
  const joined = plural(report.nodes_joined_s.length, 'node');
  const where = report.settings.running ? 'on an existing cluster' :
    `all on one machine; ${joined} joined, and one was drained`;
  return [
    make('h1', {}, headline(report)),
    make('p', {class: 'lead'},
         `${report.settings.nodes} nodes with ${report.settings.shards} shards, ${where}. `
         + 'Half of the operations are reads, half are writes.'),
    verdicts(report),
    section('Second by second', courseOf(report)),
    phaseTable(report),
    section('Shards and disks', make(
      'div', {class: 'plots'}, silence(report),
      diskLoad(report, 'bytes', 'Bytes on each disk', mib),
      diskLoad(report, 'ops_per_s', 'Operations per second on each disk', count))),
    targetTable(report.targets),
  ];
}
