// The audit log: who decided what, why, and what came of it.
import {find, list, make, mark, say} from './dom.js';
import {displayText, moment, shardName} from './format.js';

const SHOWN = 100;
const filter = find('#log-filter');
let decrees = [];

const textOf = (decree) => [
  decree.kind.replaceAll('_', ' '), decree.shard === null ? '' : shardName(decree.shard),
  decree.move === null ? '' : `move ${decree.move}`, `node ${decree.proposer}`,
  displayText(decree, 'reason'), displayText(decree, 'outcome')].join(' ').toLowerCase();

// A number asked for is a whole one: "shard 1" is not shard 17.
function matches(decree, wanted) {
  const text = textOf(decree);
  const at = text.indexOf(wanted);
  return at >= 0 && !(/\d$/.test(wanted) && /^\d/.test(text.slice(at + wanted.length)));
}

function create(decree) {
  const {time, kind, shard, move, proposer, outcome} = decree;
  const about = [shard === null ? '' : shardName(shard), move === null ? '' : `move ${move}`];
  const row = {outcome: make('span', {class: 'outcome'}, displayText(decree, 'outcome'))};
  mark(row.outcome, 'data-state', outcome === 'ok' ? null : 'warn');
  row.element = make('li', {},
    make('time', {datetime: new Date(time).toISOString()}, moment(time)),
    make('b', {}, kind.replaceAll('_', ' ')),
    make('span', {class: 'about'}, about.filter(Boolean).join(', ')),
    make('span', {class: 'reason'}, displayText(decree, 'reason')), row.outcome,
    make('span', {class: 'by'}, `by node ${proposer}`));
  return row;
}

function paint() {
  const wanted = filter.value.trim().toLowerCase();
  const found = decrees.filter((decree) => !wanted || matches(decree, wanted));
  const shown = found.slice(-SHOWN).reverse();
  list(find('#log ol'), shown, (decree) => decree, create, () => {});
  say(find('#log .hint'), wanted ? `${found.length} of the last ${decrees.length}` :
    'placement changes, newest first');
}

filter.addEventListener('input', paint);

export function showDecrees(facts) {
  if (facts.decrees === decrees) return;
  decrees = facts.decrees;
  paint();
}
