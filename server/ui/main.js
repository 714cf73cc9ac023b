// The dashboard: what the feed brings goes to each panel.
import {find, make, mark, say, show} from './dom.js';
import {follow} from './feed.js';
import {moment} from './format.js';
import {answers} from './model.js';
import {showDecrees} from './decrees.js';
import {showMatrix} from './matrix.js';
import {showMoves} from './moves.js';
import {addressOf, showNodes} from './nodes.js';
import {showPlan} from './plan.js';
import {showSummary} from './summary.js';
import {askForToken} from './token.js';
import {showTraffic} from './traffic.js';

const PANELS = [
  [showSummary, ['cluster', 'nodes', 'shards', 'placement']],
  [showMatrix, ['cluster', 'shards', 'nodes', 'moves']],
  [showMoves, ['moves']],
  [showNodes, ['nodes', 'shards']],
  [showTraffic, ['metrics', 'nodes', 'moves']],
  [showPlan, ['cluster']],
  [showDecrees, ['decrees']],
];

// Whoever loses the node that sent the page can go on at another one.
function otherNodes({nodes, metrics}) {
  const others = (nodes ?? []).filter((node) => answers(node) && node.id !== metrics?.node);
  return others.flatMap((node) => [' ', make('a', {href: addressOf(node)}, `Node ${node.id}`)]);
}

function showTrouble(facts) {
  const {trouble, cluster, metrics, asOf} = facts;
  const line = find('#trouble');
  const state = trouble ? (trouble.lost ? 'lost' : 'partly') : 'live';
  const asked = metrics ? `node ${metrics.node}` : 'this node';
  say(find('#place'), cluster ? `cluster ${cluster.cluster_id}, via ${asked}` : '');
  say(find('#pulse'), {live: 'live', partly: 'stale', lost: 'disconnected'}[state]);
  mark(find('#pulse'), 'data-state', state);
  mark(find('#main'), 'data-state', trouble ? 'old' : null);
  const told = `${state} ${trouble?.detail ?? ''}`;
  if (line.dataset.told === told) return;
  line.dataset.told = told;
  show(line, Boolean(trouble));
  if (!trouble) return line.replaceChildren();
  const what = trouble.lost ? `${asked[0].toUpperCase()}${asked.slice(1)} is not responding.` :
    `Cluster status is unavailable: ${trouble.detail}.`;
  const since = asOf ? ` Showing data from ${moment(asOf)}.` : '';
  line.replaceChildren(`${what}${since} Retrying.`,
                       ...(trouble.lost ? [' Other nodes:', ...otherNodes(facts)] : []));
}

const again = follow((facts) => {
  showTrouble(facts);
  for (const [showPanel, needs] of PANELS) {
    if (needs.every((name) => facts[name])) showPanel(facts);
  }
  if (!facts.trouble?.lost) mark(find('#main'), 'aria-busy', null);
});
askForToken(again);
