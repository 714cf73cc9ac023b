// Which page it is, by what is in the reports; and what all of them end with.

const PAGES = {rebalance: rebalancePage, move: movePage};
const reports = JSON.parse(document.querySelector('#reports').textContent);

function origin({system = 'Decree', benchmark, version, began_ms: began}) {
  const day = began ? `, ${new Date(began).toISOString().slice(0, 16).replace('T', ' ')} UTC` : '';
  return make('p', {class: 'origin'}, `${system} ${version}, bench ${benchmark}${day}`);
}

function problemList(problems) {
  return problems.length === 0 ? undefined : make(
    'section', {class: 'problems'}, make('h2', {}, 'Problems'),
    make('ul', {}, ...problems.map((problem) => make('li', {}, problem))));
}

function machine(report) {
  return section('Machine and settings', make(
    'div', {class: 'facts'}, facts('Machine', report.machine), facts('Command', report.settings),
    facts('Cluster', report.cluster ?? report.cluster_settings), facts('Daemon', report.daemon)));
}

function download() {
  const text = JSON.stringify(reports.length === 1 ? reports[0] : reports, null, 1);
  const link = make('a', {download: `${reports[0].benchmark}.json`}, 'All figures as JSON');
  link.setAttribute('href', URL.createObjectURL(new Blob([text], {type: 'application/json'})));
  return make('p', {class: 'download'}, link);
}

const [first] = reports;
const content = reports.length > 1 ? comparePage(reports) :
  (first.settings?.paired ? pairedPage : PAGES[first.benchmark] ?? servePage)(first);
document.querySelector('main').append(...[
  origin(first), ...content, problemList(reports.flatMap(problemsOf)), machine(first), download(),
].filter(Boolean));

paintAll();
new ResizeObserver(() => paintAll()).observe(document.querySelector('main'));
addEventListener('beforeprint', () => paintAll(680));
addEventListener('afterprint', () => paintAll());
