// The table of nodes: disks compared with the mean, load and process figures.
import {find, list, make, mark, say, show} from './dom.js';
import {bytes, count, deviation, duration, moment, rate} from './format.js';
import {answers, disksOf, isLeaving} from './model.js';
import {showActions} from './node_actions.js';
import {processOf} from './node_metrics.js';

const FULL_SCALE = 2;  // a bar that is full has twice the mean
const JOIN_ADDRESSES = 2;

function createLoad() {
  const row = {fill: make('i'), value: make('span'), off: make('small')};
  row.element = make('div', {class: 'load'}, make('p', {}, row.value, row.off),
                     make('div', {class: 'scale'}, row.fill));
  return row;
}

// One line for each disk; `what` is copies or bytes.
function showLoads(cell, disks, what, format) {
  list(cell, disks, (disk) => disk.key, createLoad, (row, disk) => {
    const share = disk[`${what}Share`];
    row.fill.style.transform = `scaleX(${Math.min(1, (share ?? 0) / FULL_SCALE)})`;
    say(row.value, format(disk[what]));
    say(row.off, disk.counted && share !== null ? deviation(share - 1) : '');
  });
}

// The server gives 0 for a disk whose node it has not heard from.
function updateUsage({element}, disk) {
  const isKnown = answers(disk.node) && disk.used_bytes > 0 && disk.capacity_bytes > 0;
  const full = isKnown ? Math.round(100 * disk.used_bytes / disk.capacity_bytes) : null;
  const used = isKnown ? `${bytes(disk.used_bytes)} of ${bytes(disk.capacity_bytes)} used` :
    'usage unknown';
  say(element, disk.state !== 'ok' ? disk.state : isKnown ? `${full} %` : '–');
  mark(element, 'title', `${disk.path}: ${used}`);
  const isBad = disk.state === 'failed' || (disk.high ?? full > 85);
  mark(element, 'data-state', isBad ? 'bad' : null);
}

function create(node) {
  const number = (...children) => make('td', {class: 'number'}, ...children);
  const row = {name: make('b'), state: make('span', {class: 'state'}), link: make('a'),
               copies: make('td', {class: 'replicas'}), bytes: make('td'), usage: number(),
               leads: number(), operations: make('span'), busy: make('small'), cpu: make('span'),
               memory: make('small'), version: make('span'), uptime: make('small')};
  row.maintenance = make('p');
  row.faults = make('p', {class: 'faults'});
  row.actions = make('p', {class: 'actions', 'data-needs': 'admin', tabindex: -1});
  row.element = make('tr', {'data-node': node.id},
    make('th', {class: 'who', scope: 'row'}, row.name, row.state, row.link, row.maintenance,
         row.faults),
    row.copies, row.bytes,
    row.usage, row.leads, number(row.operations, row.busy), number(row.cpu, row.memory),
    number(row.version, row.uptime), number(row.actions));
  // On a narrow screen, each cell shows its own heading.
  [...find('#nodes thead tr').cells].forEach((heading, column) =>
    mark(row.element.cells[column], 'data-heading', heading.textContent));
  return row;
}

// Where the node has its dashboard.
const hostOf = (node) => node.admin_http ?? node.http;
export const addressOf = (node) => `${location.protocol}//${hostOf(node)}/ui/`;

// False behind a proxy or a port-forward, where the nodes' own addresses may be out of reach.
export function isDirect({nodes, metrics}) {
  const serving = nodes?.find((node) => node.id === metrics?.node);
  const port = location.port || (location.protocol === 'https:' ? 443 : 80);
  return Boolean(serving) && location.pathname.startsWith('/ui/') &&
    hostOf(serving).endsWith(`:${port}`);
}

function updateProcess(row, process) {
  const cpu = process?.cpuShare ?? null;
  say(row.cpu, cpu === null ? '–' : `${Math.round(100 * cpu)} %`);
  say(row.memory, process ? bytes(process.memory) : '');
  say(row.version, process?.version ?? '–');
  say(row.uptime, process ? `up ${duration(Math.max(1, process.uptime))}` : '');
}

function badLinksOf(id, alarms) {
  return alarms.filter((alarm) => alarm.node === id || alarm.peer === id).map((alarm) => {
    const other = alarm.node === id ? alarm.peer : alarm.node;
    return {link_down: `no link to node ${other}`, link_slow: `slow link to node ${other}`,
      node_unreachable: 'cut off from most nodes'}[alarm.kind];
  }).filter(Boolean);
}

function stateOf(node) {
  if (node.state === 'draining' && !isLeaving(node)) return 'maintenance';
  return node.state === 'up' && node.health !== 'healthy' ? node.health : node.state;
}

function update(row, {node, disks, isLinked, badLinks}) {
  say(row.name, `Node ${node.id}`);
  const state = stateOf(node);
  say(row.state, state);
  mark(row.state, 'data-state', {up: 'good', dead: 'bad', suspect: 'bad'}[state] ?? 'warn');
  const until = node.maintained_until;
  say(row.maintenance, until ? `maintenance until ${moment(until)}` : '');
  // The state of a drained node stays the same when it stops.
  say(row.faults, state === 'drained' && !answers(node) ? 'not responding' : badLinks.join(', '));
  const zone = node.zone && `zone ${node.zone}`;
  const name = node.name === `node-${node.id}` ? '' : node.name;
  say(row.link, [name, zone, hostOf(node)].filter(Boolean).join(', '));
  mark(row.link, 'href', isLinked && addressOf(node));
  showLoads(row.copies, disks, 'copies', count);
  showLoads(row.bytes, disks, 'bytes', bytes);
  list(row.usage, disks, (disk) => disk.key, () => ({element: make('p', {class: 'usage'})}),
       updateUsage);
  say(row.leads, count(node.leaders));
  say(row.operations, answers(node) ? rate(node.ops_per_s) : '–');
  say(row.busy, typeof node.load === 'number' ? `load ${Math.round(100 * node.load)} %` : '');
  updateProcess(row, answers(node) ? processOf(node.id) : null);
  showActions(row.actions, node);
}

export function showNodes(facts) {
  const disks = disksOf(facts);
  const direct = isDirect(facts);
  const fellSilent = (node) => answers(node) && facts.unreachable?.includes(node.id);
  const rows = facts.nodes.filter((node) => node.state !== 'removed').map((node) => ({
    node: fellSilent(node) ? {...node, state: 'suspect', alive: false} : node,
    disks: disks.filter((disk) => disk.node === node),
    badLinks: badLinksOf(node.id, facts.cluster.alarms),
    isLinked: direct && node.id !== facts.metrics.node && Boolean(hostOf(node))}));
  list(find('#nodes tbody'), rows, ({node}) => node.id, ({node}) => create(node), update);
  const seeds = facts.nodes.filter((node) => node.state === 'up').slice(0, JOIN_ADDRESSES);
  say(find('#join code'), `--join ${seeds.map((node) => node.rpc).join(',')}`);
  show(find('#join'), seeds.length > 0);
}
