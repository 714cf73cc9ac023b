// The audit log: who decided what, why, and what came of it.
import {find, list, make, say} from './dom.js';
import {displayText, moment, shardName} from './format.js';

const SHOWN = 100;
const filter = find('#log-filter');
const allStages = find('#log-stages');
const MIDDLE_STAGE = /^move_(add_learner|snapshot|catch_up|verify|seal|activate|publish|clean_up)$/;
let decrees = [];
let nodes = [];

// The reason of the decree that ends verification is the digest on which the replicas agreed.
function reasonOf(decree) {
  const reason = displayText(decree, 'reason');
  const isDigest = MIDDLE_STAGE.test(decree.kind) && /^[0-9a-f]{16,}$/.test(reason);
  return isDigest ? `replicas match, with digest ${reason}` : reason;
}

// A plan is stopped by executing an empty one.
const kindOf = ({kind, reason}) =>
  (kind === 'plan_execute' && reason === 'plan 0 of 0 moves' ? 'plan stop' :
    kind.replaceAll('_', ' '));

const textOf = (decree) => [
  kindOf(decree), decree.shard === null ? '' : shardName(decree.shard),
  decree.move === null ? '' : `move ${decree.move}`,
  reasonOf(decree), displayText(decree, 'outcome')].join(' ').toLowerCase();

// A number must match as a whole: "shard 1" is not shard 17. One node proposes nearly every decree,
// so the proposer counts only for "by node 1". A node has no ID before it joins, so its join names
// only its address.
export function matches(decree, wanted, known = []) {
  const isJoiner = ({id, rpc}) => wanted === `node ${id}` && rpc === decree.reason;
  if (decree.kind === 'node_join' && known.some(isJoiner)) return true;
  if (wanted === `by node ${decree.proposer}`) return true;
  const literal = wanted.replace(/[^\w\s]/g, '\\$&');
  const before = /^\d/.test(wanted) ? '(?<!\\d)' : '';
  const after = /\d$/.test(wanted) ? '(?!\\d)' : '';
  return new RegExp(before + literal + after).test(textOf(decree));
}

// Most decrees lack a shard, a reason or an outcome other than "ok", so these share one column.
function create(decree) {
  const {time, shard, move, proposer, outcome} = decree;
  const about = [shard === null ? '' : shardName(shard), move === null ? '' : `move ${move}`];
  const parts = [
    make('span', {class: 'about'}, about.filter(Boolean).join(', ')),
    make('span', {}, reasonOf(decree)),
    make('span', {'data-state': !/^ok\b/.test(outcome) && 'warn'},
         displayText(decree, 'outcome').replace(/^ok(: |$)/, '')),
  ].filter((part) => part.textContent).flatMap((part) => [' · ', part]).slice(1);
  return {element: make('li', {},
    make('time', {datetime: new Date(time).toISOString()}, moment(time)),
    make('b', {}, kindOf(decree)), make('p', {}, ...parts),
    make('span', {class: 'by'}, `by node ${proposer}`))};
}

function paint() {
  const wanted = filter.value.trim().toLowerCase();
  const found = decrees.filter((decree) => (!wanted || matches(decree, wanted, nodes)) &&
    (allStages.checked || !MIDDLE_STAGE.test(decree.kind)));
  const shown = found.slice(-SHOWN).reverse();
  list(find('#log ol'), shown, (decree) => decree, create, () => {});
  say(find('#log .hint'), wanted ? `${found.length} of the last ${decrees.length}` :
    'placement changes, newest first');
}

filter.addEventListener('input', paint);
allStages.addEventListener('change', paint);

export function showDecrees(facts) {
  nodes = facts.nodes ?? [];
  if (facts.decrees === decrees) return;
  decrees = facts.decrees;
  paint();
}
