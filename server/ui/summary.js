// The strip at the top: six figures, and a word on each.
import {list, make, mark, say, find} from './dom.js';
import {count, plural} from './format.js';
import {answers, endurance} from './model.js';

function silentNodes(nodes) {
  const silent = nodes.filter((node) => node.state !== 'removed' && !answers(node));
  if (silent.length === 0) return 'all reachable';
  if (silent.length > 2) return `${silent.length} unreachable`;
  return `node ${silent.map((node) => node.id).join(' and ')} unreachable`;
}

function figures(facts) {
  const {cluster, nodes} = facts;
  const {spare, stuck} = endurance(facts);
  const {shards, shards_healthy: healthy, shards_under_replicated: under} = cluster;
  const leaderless = cluster.shards_leaderless;
  const missing = cluster.nodes_total - cluster.nodes_up;
  return [
    {name: 'Quorum', value: stuck ? 'Lost' : 'OK', state: stuck ? 'bad' : 'good',
     note: stuck ? `${plural(stuck, 'shard')} unavailable` : 'in every shard'},
    {name: 'Nodes up', value: count(cluster.nodes_up), of: count(cluster.nodes_total),
     state: missing ? 'bad' : '', note: silentNodes(nodes)},
    {name: 'Shards healthy', value: count(healthy), of: count(shards),
     state: healthy < shards ? 'warn' : '', note: healthy < shards ? 'degraded' : 'all healthy'},
    {name: 'Under-replicated', value: count(under), state: under ? 'warn' : '',
     note: under ? 'voters are missing' : 'no voters missing'},
    {name: 'Leaderless', value: count(leaderless), state: leaderless ? 'bad' : '',
     note: leaderless ? 'their writes are blocked' : 'all have a leader'},
    {name: 'Fault tolerance', value: plural(spare, 'node'), state: spare || stuck ? '' : 'warn',
     note: spare ? 'can fail safely' : 'a failure risks quorum'},
  ];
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
const unknown = ({name}) => (name === 'Quorum' ?
  {name, value: 'Unknown', state: 'bad', note: 'status unavailable'} :
  {name, value: '–', note: 'no current data'});

export function showSummary(facts) {
  const shown = facts.trouble ? figures(facts).map(unknown) : figures(facts);
  list(find('#summary dl'), shown, (figure) => figure.name, create, update);
}
