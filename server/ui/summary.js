// The health figures at the top of the overview, and the warnings above them.
import {list, make, mark, say, find} from './dom.js';
import {bytes, capitalized, count, displayText, duration, plural, shardName} from './format.js';
import {answers, awaitsSplitReports, endurance, replicationOf} from './model.js';

function silentNodes(nodes) {
  const silent = nodes.filter((node) => node.state !== 'removed' && !answers(node));
  if (silent.length === 0) return 'all reachable';
  if (silent.length > 2) return `${silent.length} unreachable`;
  return `node ${silent.map((node) => node.id).join(' and ')} unreachable`;
}

function figures(facts) {
  const {cluster, nodes} = facts;
  const {spare, stuck} = endurance(facts);
  const {shards, shards_healthy: healthy} = cluster;
  const leaderless = cluster.shards_leaderless;
  const {fewest, lacking} = replicationOf(facts);
  const total = (field) => facts.shards.reduce((sum, shard) => sum + shard[field], 0);
  const missing = cluster.nodes_total - cluster.nodes_up;
  return [
    {name: 'Quorum', value: stuck ? 'Lost' : 'OK', state: stuck ? 'bad' : 'good',
     note: stuck ? `${plural(stuck, 'shard')} unavailable` : 'in every shard'},
    {name: 'Nodes up', value: count(cluster.nodes_up), of: count(cluster.nodes_total),
     state: missing ? 'bad' : '', note: silentNodes(nodes)},
    {name: 'Shards healthy', value: count(healthy), of: count(shards),
     state: healthy < shards ? 'warn' : '', note: healthy < shards ? 'degraded' : 'all healthy'},
    {name: 'Replicas', value: count(fewest), of: count(cluster.replicas),
     state: lacking ? 'warn' : '',
     note: lacking ? `too few in ${plural(lacking, 'shard')}` : 'in every shard'},
    {name: 'Leaderless', value: count(leaderless), state: leaderless ? 'bad' : '',
     note: leaderless ? 'their writes are blocked' : 'all have a leader'},
    {name: 'Fault tolerance', value: plural(spare, 'node'), state: spare || stuck ? '' : 'warn',
     note: spare ? 'can fail safely' : 'a failure risks quorum'},
    // Until its sweep has ended, each half of a split also counts the other's keys.
    {name: 'Data', value: bytes(total('bytes')),
     note: `${cluster.shards_sweeping ? 'at most ' : ''}${plural(total('keys'), 'key')}`},
  ];
}

function replicaWarning(facts) {
  const {replicas, shards, nodes_total: nodes} = facts.cluster;
  const {fewest, lacking} = replicationOf(facts);
  if (lacking === 0) return null;
  const advice = nodes < replicas ?
    ` Add ${plural(replicas - nodes, 'node')}, or lower the replicas setting.` : '';
  return `Data has fewer replicas than configured: ${count(lacking)} of ` +
    `${plural(shards, 'shard')} ${lacking === 1 ? 'has' : 'have'} fewer than ${replicas} live ` +
    `replicas, and the lowest count is ${fewest}.${advice}`;
}

// A reason is what was lost, a semicolon, and the state of the repair in the CLI's terms.
export function repairWarning({repairs_pending: repairs = []}) {
  return repairs.map(({reason, starts_in_s: seconds}) => {
    if (seconds === null) return `${capitalized(reason)}.`;
    const loss = capitalized(reason.slice(0, reason.lastIndexOf(';')));
    return seconds > 0 ? `${loss}. Repair starts in ${duration(seconds)} unless it returns.` :
      `${loss}. Repair is due; Plan shows the remaining moves.`;
  }).join(' ');
}

function alarmWarning({alarms}) {
  if (alarms.length === 0) return null;
  const more = alarms.length > 1 ? ` (and ${count(alarms.length - 1)} more)` : '';
  const about = alarms[0].kind ? '' : ` for ${shardName(alarms[0].shard)}`;
  return `Alarm${about}: ${displayText(alarms[0], 'reason')}${more}.`;
}

function restoreWarning({nodes_awaiting_restore: nodes = [], restore}) {
  if (nodes.length === 0) return null;
  if (restore?.state === 'restoring' && !restore.automatic) {
    return 'A restore is unfinished, so no node serves data.';
  }
  return `Waiting for --restore-if-new, and serving no data: node ${nodes.join(', node ')}.`;
}

// The age is by the cluster's clock, as the browser's may differ.
function backupLine({backup, time}) {
  if (!backup) return '';
  const age = backup.time === null ? 'none known' :
    `${duration(Math.max(1, Math.round((time - backup.time) / 1000)))} ago`;
  const error = backup.error ? ` The last attempt failed: ${backup.error}` : '';
  return `Last backup: ${age}, in ${backup.location}.${error}`;
}

const warningsOf = (facts) => [
  restoreWarning(facts.cluster),
  repairWarning(facts.cluster), replicaWarning(facts), alarmWarning(facts.cluster),
  facts.cluster.repair === 'off' && 'Automatic repair is off: lost replicas are not replaced.',
].filter(Boolean);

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
const unknown = ({name}) => (name === 'Quorum' ?
  {name, value: 'Unknown', state: 'bad', note: 'status unavailable'} :
  {name, value: '–', note: 'no current data'});

export function showSummary(facts) {
  if (facts.moves && awaitsSplitReports(facts)) return;
  const shown = facts.trouble ? figures(facts).map(unknown) : figures(facts);
  list(find('#summary dl'), shown, (figure) => figure.name, create, update);
  say(find('#backup'), facts.trouble ? '' : backupLine(facts.cluster));
  mark(find('#backup'), 'data-state', facts.cluster.backup?.error ? 'warn' : null);
  list(find('#warnings'), facts.trouble ? [] : warningsOf(facts), (_, i) => i,
       () => ({element: make('li', {class: 'warning'})}), (row, text) => say(row.element, text));
}
