// The page of one run of `decree bench rebalance`.

// What a phase is compared with. Reports of releases before 0.4.0 have no calm intervals.
const comparedWith = (report) => (report.intervals ? 'the calm intervals beside the phase' :
  report.ratios_to_control ? 'the control run' : 'the baseline');
const costOf = (report, phase) => (report.intervals ? phase.to_calm :
  (report.ratios_to_control ?? report.ratios_to_baseline)[phase.phase]) ?? {};
const failuresOf = (report) => report.failed ?? sum(report.phases.map((phase) => phase.failed));

function worstCost(report) {
  const closed = report.settings.closed_loop;
  const figure = closed ? 'throughput' : 'p99';
  const ratio = (phase) => costOf(report, phase)[figure];
  const moving = phasesOf(report).filter((one) => MOVING.includes(one.phase));
  const judged = moving.filter((one) => typeof ratio(one) === 'number');
  const worst = judged.sort((a, b) => ratio(a) - ratio(b)).at(closed ? 0 : -1);
  if (worst === undefined) return 'No phase could be judged';
  const noisy = costOf(report, worst).noise?.[figure] ? ', but too noisy to judge' : '';
  const skipped = moving.length - judged.length;
  return `${times(ratio(worst))} the usual ${figure} in the worst phase (${nameOf(worst.phase)})`
    + noisy + (skipped ? `; ${plural(skipped, 'phase')} could not be judged` : '');
}

function gain({before, after, ratio, not_judged: doubt}) {
  const change = after.nodes > before.nodes ?
    `with ${after.nodes} nodes instead of ${before.nodes}` : 'without a join';
  return `${times(ratio)} the throughput ${change}${doubt ? ', but too noisy to judge' : ''}`;
}

function capacitySection({capacity, settings}) {
  if (!capacity) return undefined;
  const [head, ...details] = capacity.text;
  const limits = capacity.ideal ?
    `CPU limits of ${settings.node_cpu.join(', ')} cores stand in for separate machines.` :
    'The nodes share their cores, so a join adds no CPU time. See --node-cpu.';
  return section('Capacity', make('p', {}, `${head} ${limits}`),
                 make('ul', {}, ...details.map((line) => make('li', {}, line))));
}

function headline(report) {
  const failed = failuresOf(report);
  const cost = report.capacity?.ideal && report.settings.closed_loop ? gain(report.capacity) :
    worstCost(report);
  return `${cost}; ${failed ? count(failed) : 'no'} request${failed > 1 ? 's' : ''} failed`;
}

function verdicts(report) {
  const {history, digests, targets, moved} = report;
  const pause = Math.max(0, ...moved.map((move) => move.switch_pause_ms));
  return make(
    'dl', {class: 'verdicts'},
    verdict('History', history.linearizable ? 'linearizable' : 'not linearizable',
            `${count(history.operations)} operations checked, `
            + `${count(history.violations)} violations`,
            history.linearizable),
    digests && verdict(
      'Replicas', digests.unequal ? `${digests.unequal} shards differ` : 'all equal',
      `${digests.shards} shards, compared before and after`, digests.unequal === 0),
    targetVerdict(targets),
    verdict('Moves and splits', count(moved.filter((move) => move.done).length),
            `a shard paused its writes for at most ${ms(pause)}`));
}

function phaseTable(report) {
  const row = (phase) => {
    const cost = costOf(report, phase);
    const ratio = (figure) => times(cost[figure]) + (cost.noise?.[figure] ? ' (noisy)' : '');
    return [
      nameOf(phase.phase), clock(phase.seconds), count(phase.ops_per_s),
      ms(phase.all.p50_ms), ms(phase.all.p99_ms), ms(phase.all.p999_ms), count(phase.failed),
      cost.not_judged ?? ratio('throughput'), times(cost.worst_second), ratio('p99')];
  };
  const phases = [...report.phases.filter(({phase}) => phase === 'most'), ...phasesOf(report)];
  return section('Phase by phase',
                 table(['', 'duration', 'operations/s', 'p50', 'p99', 'p99.9', 'failed',
                        'throughput ×', 'worst second ×', 'p99 ×'], phases.map(row)),
                 make('small', {}, `×: relative to ${comparedWith(report)}.`));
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

// Reports up to release 0.7.0 also list the disks of removed nodes.
const disksByPhase = (report) => report.disks.filter(({phase}) => phase !== 'warm_up')
  .map(({phase, disks}) => ({phase, disks: disks.filter(({state}) => state !== 'removed')}));

// The mean is that of the disks that take part: a drained one does not.
function diskLoad(report, figure, title, format) {
  const groups = disksByPhase(report).map(({phase, disks}) => ({
    label: PHASES[phase].replace(/^(a node|shards|nodes) /, '').replace(/^manual /, ''),
    mean: sum(disks.map((disk) => disk[figure])) / disks.filter(({state}) => state === 'up').length,
    bars: disks.map((disk) => ({
      name: disk.disk ? `${disk.node}.${disk.disk}` : disk.node,
      value: disk[figure], out: disk.state !== 'up',
      text: `node ${disk.node}, disk ${disk.disk ?? 0}, ${disk.state}: `
        + `${format(disk[figure])}, ${disk.replicas} replicas`,
    })),
  }));
  return plot(title, 'By node, at the end of each phase; the line is the mean.',
              (width) => barGroups(groups, width, title, format));
}

const problemsOf = (report) => [...(report.problems ?? []), ...(report.complaints ?? []),
                                ...(report.control_run?.problems ?? [])];

// Of another system, which is seen from outside only. Release 0.1.0 wrote such reports for Redis.
function peerPage(report) {
  document.title = `${report.system}: a live rebalance`;
  return [make('h1', {}, headline(report)), make('p', {class: 'lead'}, report.about),
          section('Second by second', courseOf(report)), phaseTable(report)];
}

function loadOf(report) {
  const {workload = 'a', distribution = 'uniform', protocol = 'native'} = report.settings;
  const each = report.settings.per_node ? ' per node' : '';
  const pace = report.settings.closed_loop ? `with ${report.settings.in_flight} in flight${each}` :
    `at ${count(report.offered_ops_per_s)} operations per second`;
  return `YCSB workload ${workload.toUpperCase()} with ${distribution} keys, `
    + `${protocol === 'http' ? 'over HTTP' : 'through the C++ client'}, ${pace}.`;
}

function rebalancePage(report) {
  if (phasesOf(report).length === 0) return [make('h1', {}, 'The run failed before it began')];
  if (report.system) return peerPage(report);
  document.title = 'Decree: a live rebalance';
  const joined = plural(report.nodes_joined_s.length, 'node');
  const drained = report.settings.drain === false ? '' : ', and one was drained';
  const shards = report.settings.auto_shards ? 'automatic' : report.settings.shards;
  const where = report.settings.running ? 'on an existing cluster' :
    `all on one machine; ${joined} joined${drained}`;
  return [
    make('h1', {}, headline(report)),
    courseOf(report),
    make('p', {class: 'lead'},
         `${report.settings.nodes} nodes with ${shards} shards, ${where}. ${loadOf(report)}`),
    verdicts(report),
    capacitySection(report),
    phaseTable(report),
    section('Shards and disks', make(
      'div', {class: 'plots'}, silence(report),
      diskLoad(report, 'bytes', 'Bytes on each disk', mib),
      diskLoad(report, 'ops_per_s', 'Operations per second on each disk', count))),
    targetTable(report.targets),
  ];
}
