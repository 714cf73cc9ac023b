// Nodes with their disks: how much each has of what would be fair, and the way out for a node.
import {find, list, make, mark, say, show} from './dom.js';
import {bytes, count, deviation, plural, rate} from './format.js';
import {disksOf} from './model.js';
import {act, asked} from './notices.js';

const FULL_SCALE = 2;  // a bar that is full has twice the mean

function load(label) {
  const row = {fill: make('i'), value: make('span', {class: 'value'}),
               off: make('span', {class: 'off'})};
  row.element = make('div', {class: 'load'}, make('span', {class: 'what'}, label),
                     make('div', {class: 'scale'}, row.fill), row.value, row.off);
  return row;
}

function fillLoad(row, share, value, isCounted) {
  row.fill.style.transform = `scaleX(${Math.min(1, (share ?? 0) / FULL_SCALE)})`;
  say(row.value, value);
  say(row.off, isCounted && share !== null ? deviation(share - 1) : '');
}

function createDisk() {
  const row = {path: make('span'), full: make('small'),
               copies: load('replicas'), bytes: load('data')};
  row.element = make('li', {}, make('p', {class: 'disk'}, row.path, row.full), row.copies.element,
                     row.bytes.element);
  return row;
}

function updateDisk(row, disk) {
  const full = disk.capacity_bytes ? Math.round(100 * disk.used_bytes / disk.capacity_bytes) : 0;
  say(row.path, disk.path);
  say(row.full, disk.state === 'failed' ? 'failed' : `${full} % full`);
  mark(row.full, 'data-state', disk.state === 'failed' || full > 85 ? 'bad' : null);
  fillLoad(row.copies, disk.copiesShare, count(disk.copies), disk.counted);
  fillLoad(row.bytes, disk.bytesShare, bytes(disk.bytes), disk.counted);
}

const isLeaving = (node) => ['draining', 'drained'].includes(node.state);

async function switchDrain(row) {
  const {id} = row.node;
  if (isLeaving(row.node)) {
    return act(row.drain, `Failed to undrain node ${id}`, `Node ${id} is back in service.`, 'POST',
               `v1/admin/nodes/${id}:undrain`);
  }
  const copies = plural(row.node.replicas, 'replica');
  const agreed = await asked(`Drain node ${id}? Its ${copies} will move to other nodes, which ` +
                             'will also take over as leaders.', `Drain node ${id}`);
  if (!agreed) return null;
  return act(row.drain, `Failed to drain node ${id}`, `Node ${id} is being drained.`, 'POST',
             `v1/admin/nodes/${id}:drain`);
}

function create(node) {
  const row = {node, name: make('b'), state: make('span', {class: 'state'}), link: make('a'),
               leads: make('span'), operations: make('span'), disks: make('ul')};
  row.drain = make('button', {onclick: () => switchDrain(row)});
  row.element = make('li', {'data-node': node.id},
    make('p', {class: 'who'}, row.name, row.state, row.link), row.disks,
    make('p', {class: 'figures'}, row.leads, row.operations), row.drain);
  return row;
}

// Where the node has its dashboard.
const hostOf = (node) => node.admin_http ?? node.http;
export const addressOf = (node) => `${location.protocol}//${hostOf(node)}/ui/`;

function update(row, {node, disks}, asked) {
  row.node = node;
  say(row.name, `Node ${node.id}`);
  say(row.state, node.state);
  mark(row.state, 'data-state', {up: 'good', dead: 'bad', suspect: 'bad'}[node.state] ?? 'warn');
  const zone = node.zone && `zone ${node.zone}`;
  const name = node.name === `node-${node.id}` ? '' : node.name;
  say(row.link, [name, zone, hostOf(node)].filter(Boolean).join(', '));
  mark(row.link, 'href', node.id === asked ? null : addressOf(node));
  say(row.leads, plural(node.leaders, 'leader'));
  say(row.operations, rate(node.ops_per_s));
  say(row.drain, isLeaving(node) ? 'Undrain' : 'Drain');
  mark(row.drain, 'aria-label', `${isLeaving(node) ? 'Undrain' : 'Drain'} node ${node.id}`);
  show(row.drain, node.state !== 'removed');
  list(row.disks, disks, (disk) => disk.key, createDisk, updateDisk);
}

export function showNodes(facts) {
  const disks = disksOf(facts);
  const rows = facts.nodes.filter((node) => node.state !== 'removed').map((node) =>
    ({node, disks: disks.filter((disk) => disk.node === node)}));
  list(find('#nodes ul'), rows, ({node}) => node.id, ({node}) => create(node),
       (row, one) => update(row, one, facts.metrics?.node));
}
