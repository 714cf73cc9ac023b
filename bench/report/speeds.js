// The pages of `decree bench put`, `get`, `ycsb` and `txn`, and of `decree bench move`.

// A bar in a cell, as long as the share; with the span from the least to the most of several runs.
function bar(value, most, text, least = value, highest = value) {
  const percent = (part) => `${(100 * part / most).toFixed(1)}%`;
  const svg = draw('svg', {class: 'inline', 'aria-hidden': 'true'},
                   draw('rect', {class: 'bar', y: 3, height: 8, width: percent(value)}));
  if (highest > least) {
    svg.append(draw('line', {class: 'span', x1: percent(least), x2: percent(highest),
                             y1: 7, y2: 7}));
  }
  return make('span', {class: 'barred'}, svg, text);
}

const WORKLOADS = {a: 'YCSB A', b: 'YCSB B', c: 'YCSB C', d: 'YCSB D', e: 'YCSB E', f: 'YCSB F'};
const workloadOf = ({workload, in_flight: inFlight, rate}) =>
  `${WORKLOADS[workload] ?? workload}, `
  + (inFlight ? `${count(inFlight)} in flight` : `${count(rate)}/s`);

const SERVE_FIGURES = {
  columns: ['p50', 'p99', 'p99.9', 'failed', 'server CPU/operation', 'disk bytes/byte put'],
  cells: (one) => [
    ms(one.p50_ms.median), ms(one.p99_ms.median), ms(one.p999_ms.median), count(one.failed.most),
    one.server_cpu_us_per_op ? `${short(one.server_cpu_us_per_op.median)} µs` : '–',
    one.disk_bytes_per_byte_put ? short(one.disk_bytes_per_byte_put.median) : '–'],
};
const CACHE_FIGURES = {
  columns: ['p50', 'p99', 'hits', 'vs uncached'],
  cells: (one) => [
    `${short(one.p50_us.median)} µs`, `${short(one.p99_us.median)} µs`,
    `${short(one.hit_percent.median)}%`, times(one.rate_to_uncached?.median)],
};

const TRANSACTION_FIGURES = {
  columns: ['rate vs puts', 'p50', 'p99', 'p99.9', 'failed'],
  cells: (one) => [times(one.rate_to_puts?.median), ...SERVE_FIGURES.cells(one).slice(0, 4)],
};

function bankVerdict({accounts, total, expected_total: expected}) {
  const isRight = total === expected;
  return make('dl', {class: 'verdicts'}, verdict(
    'Total of all accounts', isRight ? 'verified' : 'wrong',
    `${count(total)} in ${plural(accounts, 'account')}, expected ${count(expected)}`, isRight));
}

function servePage(report) {
  const {results, settings, cluster, bank} = report;
  // The puts of `bench txn` are only its baseline.
  const best = results.filter(({workload}) => !bank || workload === 'transfer')
    .reduce((a, b) => (b.ops_per_s.median > a.ops_per_s.median ? b : a));
  const unit = bank ? 'transactions' : 'operations';
  const most = Math.max(...results.map((one) => one.ops_per_s.most));
  document.title = `Decree: ${report.benchmark}`;
  const throughput = ({median: middle, least, most: highest}) =>
    bar(middle, most, count(middle), least, highest);
  const {columns, cells} = bank ? TRANSACTION_FIGURES :
    settings.cache_bytes ? CACHE_FIGURES : SERVE_FIGURES;
  const rows = results.map((one) => [workloadOf(one), throughput(one.ops_per_s), ...cells(one)]);
  return [
    make('h1', {}, `${count(best.ops_per_s.median)} ${unit} per second: ${workloadOf(best)}`),
    make('p', {class: 'lead'},
         `${plural(cluster.nodes, 'node')} with ${plural(cluster.shards, 'shard')}; values of `
         + `${count(settings.value_bytes)} bytes, ${count(settings.keys)} keys, `
         + `${plural(settings.runs, 'run')} of ${settings.seconds} s each.`
         + (settings.protocol === 'http' ? ' Requests use HTTP.' : '')
         + (settings.runs > 1 ? ' Medians; the thin line shows the range.' : '')),
    bank && bankVerdict(bank),
    section('Throughput and latency', table(['', 'operations/s', ...columns], rows)),
  ];
}

const STAGES = {up_to_catch_up: 'has a durable snapshot', up_to_verify: 'has caught up',
                verified: 'is verified', done: 'has replaced the old one'};

function movePage(report) {
  const fastest = Math.max(report.copy_mib_per_s, ...Object.keys(STAGES).map((name) =>
    report[name].mib_per_s));
  const speed = (value) => bar(value, fastest, `${short(value)} MiB/s`);
  document.title = 'Decree: a move';
  const rows = Object.entries(STAGES).map(([name, words]) => {
    const one = report[name];
    return [`the new replica ${words}`, speed(one.mib_per_s), `${short(one.seconds)} s`,
            times(one.of_copy)];
  });
  return [
    make('h1', {},
         `A shard moves at ${short(report.done.mib_per_s)} MiB/s, from start to finish`),
    make('p', {class: 'lead'}, `Medians of ${plural(report.moves.length, 'move')} of `
         + `${report.settings.mib} MiB back and forth, without load.`),
    section('Time to each stage', table(
      ['', 'speed', 'elapsed', 'vs cp and sync'],
      [...rows, ['cp and sync of the same files', speed(report.copy_mib_per_s), '', '']])),
    targetTable(report.targets),
  ];
}
