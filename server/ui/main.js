// The dashboard: switches between views, and passes what the feed brings to the visible panels.
import {find, make, mark, say, show} from './dom.js';
import {follow} from './feed.js';
import {capitalized, moment} from './format.js';
import {answers} from './model.js';
import {showDecrees} from './decrees.js';
import {hasUnsavedEdit, mayDiscardEdit} from './key_editor.js';
import {openKeys, retryKeys} from './keys.js';
import {showMatrix} from './matrix.js';
import {showMoves} from './moves.js';
import {wasRemovedHere} from './node_actions.js';
import {sampleNodes} from './node_metrics.js';
import {addressOf, isDirect, showNodes} from './nodes.js';
import {showPlan} from './plan.js';
import {showRebalance} from './rebalance.js';
import {learnRole} from './role.js';
import {hasUnsavedSettings, loadMissingSettings, openSettings} from './settings.js';
import {showSummary} from './summary.js';
import {askForToken, isSigningOut, signOut} from './token.js';
import {recordTraffic, showTraffic} from './traffic.js';
import {showWarnings} from './warnings.js';

// [view, function, the facts that it needs]; those without a view run whichever is shown.
const PANELS = [
  [null, sampleNodes, ['nodes']],
  [null, recordTraffic, ['cluster', 'nodes', 'moves']],
  ['overview', showWarnings, ['cluster']],
  ['overview', showSummary, []],
  ['overview', showMatrix, ['cluster', 'shards', 'nodes', 'moves']],
  ['overview', showRebalance, ['cluster', 'moves', 'shards']],
  ['overview', showMoves, ['moves', 'shards']],
  ['overview', showNodes, ['cluster', 'nodes', 'shards']],
  ['overview', showTraffic, ['cluster', 'nodes', 'moves']],
  ['plan', showPlan, ['cluster']],
  ['keys', retryKeys, []],
  ['log', showDecrees, ['decrees']],
  ['settings', loadMissingSettings, []],
];
const ON_OPEN = {keys: openKeys, settings: openSettings};

let view = '';
let latest = {};
let wasTroubled = false;

// Whoever loses the node that sent the page can go on at another one.
function otherNodes(facts) {
  if (!isDirect(facts)) return [];
  const links = facts.nodes.filter((node) => answers(node) && node.id !== facts.metrics.node)
    .flatMap((node) => [' ', make('a', {href: addressOf(node)}, `Node ${node.id}`)]);
  return links.length ? [' Other nodes:', ...links] : [];
}

function denialOf(trouble) {
  if (trouble?.status === 401) return 'anonymous';
  return trouble?.status === 403 && trouble.detail.includes('prefix') ? 'limited' : null;
}

function showTrouble(facts) {
  const {trouble, cluster, metrics, asOf} = facts;
  const line = find('#trouble');
  const denial = denialOf(trouble);
  const state = denial ?? (trouble ? (trouble.lost ? 'lost' : 'partly') : 'live');
  const asked = metrics ? `node ${metrics.node}` : 'this node';
  say(find('#place'), cluster ? `cluster ${cluster.cluster_id}, via ${asked}` : '');
  say(find('#pulse'), {live: 'live', partly: 'stale', lost: 'disconnected',
                       anonymous: 'signed out', limited: 'keys only'}[state]);
  mark(find('#pulse'), 'data-state', state);
  mark(find('#main'), 'data-state', denial ?? (trouble ? 'old' : null));
  show(find('#limited'), denial === 'limited' && view !== 'keys');
  const isRemoved = wasRemovedHere(metrics?.node);
  const told = `${state} ${isRemoved} ${trouble?.detail ?? ''}`;
  if (line.dataset.told === told) return;
  line.dataset.told = told;
  show(line, Boolean(trouble) && !denial);
  if (line.hidden) return line.replaceChildren();
  if (isRemoved) {
    return line.replaceChildren(`This page came from ${asked}, which is removed. Continue at ` +
                                'another node.', ...otherNodes(facts));
  }
  const what = trouble.lost ? `${capitalized(asked)} is not responding.` :
    `Cluster status is unavailable: ${trouble.detail}.`;
  const since = asOf ? ` Showing data from ${moment(asOf)}.` : '';
  line.replaceChildren(`${what}${since} Retrying.`, ...(trouble.lost ? otherNodes(facts) : []));
}

function showFacts(facts) {
  latest = facts;
  // An outage may have hidden the role.
  if (wasTroubled && !facts.trouble) learnRole();
  wasTroubled = Boolean(facts.trouble);
  showTrouble(facts);
  for (const [owner, showPanel, needs] of PANELS) {
    if ((owner ?? view) === view && needs.every((name) => facts[name])) showPanel(facts);
  }
  mark(find('#main'), 'aria-busy', null);
  mark(find('#overview'), 'data-empty', !facts.cluster && '');
}

function showView() {
  const views = [...document.querySelectorAll('[data-view]')];
  view = (views.find((one) => `#${one.dataset.view}` === location.hash) ?? views[0]).dataset.view;
  for (const one of views) show(one, one.dataset.view === view);
  for (const link of document.querySelectorAll('nav a')) {
    mark(link, 'aria-current', link.hash === `#${view}` && 'page');
  }
  ON_OPEN[view]?.();
  if ('trouble' in latest) showFacts(latest);
}

window.addEventListener('hashchange', showView);
window.addEventListener('beforeunload', (event) => {
  if (!isSigningOut() && (hasUnsavedEdit() || hasUnsavedSettings())) event.preventDefault();
});
find('#sign-out').addEventListener('click', async () => {
  if (await mayDiscardEdit()) signOut();
});
showView();
learnRole();
const again = follow(showFacts);
askForToken(() => {
  learnRole();
  again();
  ON_OPEN[view]?.();
});
