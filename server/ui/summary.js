// The health figures at the top of the overview. The server judges them; the page only words them.
import {list, make, mark, say, find} from './dom.js';
import {bytes, count, duration, plural} from './format.js';
import {answers} from './model.js';

function silentNodes(nodes) {
  const silent = nodes.filter((node) => node.state !== 'removed' && !answers(node));
  if (silent.length === 0) return 'all reachable';
  if (silent.length > 2) return `${silent.length} unreachable`;
  return `node ${silent.map((node) => node.id).join(' and ')} unreachable`;
}

function quorum({cluster}) {
  const {shards_unavailable: unavailable, failures_tolerated: tolerated} = cluster;
  if (!unavailable && tolerated >= 0) return {value: 'OK', state: 'good', note: 'in every shard'};
  const note = unavailable ? `${plural(unavailable, 'shard')} unavailable` : 'a group cannot write';
  return {value: 'Lost', state: 'bad', note};
}

const nodesUp = ({cluster: {nodes_up: up, nodes_total: total}, nodes}) =>
  ({value: count(up), of: count(total), state: up < total && 'bad', note: silentNodes(nodes)});

const shardsHealthy = ({cluster: {shards_healthy: healthy, shards}}) =>
  ({value: count(healthy), of: count(shards), state: healthy < shards && 'warn',
    note: healthy < shards ? 'degraded' : 'all healthy'});

// The server's count of missing copies is relative to what the present nodes can hold.
function replicas({cluster}) {
  const missing = cluster.shards_missing_copies;
  if (missing) return {value: 'Too few', state: 'warn', note: `in ${plural(missing, 'shard')}`};
  const held = Math.min(cluster.replicas, cluster.nodes_total);
  return {value: count(held), of: count(cluster.replicas), note: 'in every shard',
          state: held < cluster.replicas && 'warn'};
}

const leaderless = ({cluster: {shards_leaderless: shards}}) =>
  ({value: count(shards), state: shards > 0 && 'bad',
    note: shards ? 'their writes are blocked' : 'all have a leader'});

function tolerance({cluster: {failures_tolerated: tolerated}}) {
  if (tolerated < 0) return {value: 'Exceeded', state: 'bad', note: 'quorum is lost'};
  return {value: plural(tolerated, 'node'), state: tolerated === 0 && 'warn',
          note: tolerated ? 'can fail safely' : 'a failure risks quorum'};
}

// Until its sweep has ended, each half of a split also counts the other's keys.
function data({cluster, shards}) {
  const total = (field) => shards.reduce((sum, shard) => sum + shard[field], 0);
  return {value: bytes(total('bytes')),
          note: `${cluster.shards_sweeping ? 'at most ' : ''}${plural(total('keys'), 'key')}`};
}

const FIGURES = {'Quorum': quorum, 'Nodes up': nodesUp, 'Shards healthy': shardsHealthy,
                 'Replicas': replicas, 'Leaderless': leaderless, 'Fault tolerance': tolerance,
                 'Data': data};

// The age is by the cluster's clock, as the browser's may differ.
function backupLine({backup, time}) {
  if (!backup) return '';
  const age = backup.time === null ? 'none known' :
    `${duration(Math.max(1, Math.round((time - backup.time) / 1000)))} ago`;
  const error = backup.error ? ` The last attempt failed: ${backup.error}` : '';
  return `Last backup: ${age}, in ${backup.location}.${error}`;
}

function create() {
  const row = {value: make('b'), of: make('span'), note: make('small'), name: make('dt')};
  row.element = make('div', {}, row.name, make('dd', {}, row.value, row.of, row.note));
  return row;
}

function update(row, figure) {
  say(row.name, figure.name);
  say(row.value, figure.value);
  say(row.of, figure.of ? ` of ${figure.of}` : '');
  say(row.note, figure.note);
  mark(row.element, 'data-state', figure.state || null);
}

// What was true before a majority was lost is the most misleading thing to show.
const unknown = (name) => (name === 'Quorum' ?
  {value: 'Unknown', state: 'bad', note: 'status unavailable'} :
  {value: '–', note: 'no current data'});

export function showSummary(facts) {
  const isCurrent = !facts.trouble && ['cluster', 'nodes', 'shards'].every((name) => facts[name]);
  const shown = Object.entries(FIGURES).map(([name, figureOf]) =>
    ({name, ...(isCurrent ? figureOf(facts) : unknown(name))}));
  list(find('#summary dl'), shown, (figure) => figure.name, create, update);
  say(find('#backup'), isCurrent ? backupLine(facts.cluster) : '');
  mark(find('#backup'), 'data-state', facts.cluster?.backup?.error ? 'warn' : null);
}
