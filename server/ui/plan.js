// The balancer's plan: shown first, run as it was shown.
import {find, make, say, show} from './dom.js';
import {bytes, displayText, duration, plural, shardName} from './format.js';
import {act} from './notices.js';
import {hasRole} from './role.js';

const MOST_ROWS = 50;
const [makeButton, runButton, dropButton] = ['make', 'run', 'drop'].map((name) =>
  find(`#plan-${name}`));
let plan = null;

const end = (node, disk) => `node ${node}${disk ? `, disk ${disk}` : ''}`;

function wayOf({from, to, from_disk: fromDisk, to_disk: toDisk}) {
  if (from === null) return `new replica on ${end(to, toDisk)}`;
  return `${end(from, fromDisk)} → ${to === null ? 'removed' : end(to, toDisk)}`;
}

function rowsOf(items, describe) {
  const rows = items.slice(0, MOST_ROWS).map((item) => {
    const [what, way, note] = describe(item);
    return make('li', {}, make('b', {}, what), make('span', {}, way), make('small', {}, note));
  });
  const more = items.length - rows.length;
  if (more > 0) rows.push(make('li', {}, `and ${more} more`));
  return make('ul', {}, ...rows);
}

function partOf(title, items, describe, isOpen) {
  if (items.length === 0) return [];
  return [make('details', {open: isOpen}, make('summary', {}, `${title} (${items.length})`),
               rowsOf(items, describe))];
}

const percent = (share) => `${Math.round(100 * share)} %`;

const workOf = (moves, transfers) => [
  moves > 0 && plural(moves, 'move'), transfers > 0 && plural(transfers, 'leader transfer'),
].filter(Boolean).join(' and ');

// Names only the figures that the plan changes.
export function sumOf({moves, more, transfers, rejected, ...total}) {
  if (moves.length + transfers.length === 0) {
    return rejected.length ? 'No moves are possible now; see below.' : 'No moves are needed.';
  }
  const [before, after] = [percent(total.spread_before), percent(total.spread_after)];
  const copy = total.bytes === 0 ? 'No data is copied.' :
    `Copying ${bytes(total.bytes)} takes about ${duration(Math.max(1, total.seconds))}.`;
  const spread = before === after ? '' : ` Disk imbalance changes from ${before} to ${after}.`;
  return `The plan has ${workOf(moves.length + more, transfers.length)}. ${copy}${spread}`;
}

function paint() {
  show(dropButton, plan !== null);
  show(runButton, plan !== null && plan.moves.length + plan.transfers.length > 0);
  say(makeButton, plan ? 'Refresh plan' : 'Preview plan');
  if (!plan) return find('#plan-view').replaceChildren();
  say(runButton, `Run ${workOf(plan.moves.length, plan.transfers.length)}`);
  const name = (item) => shardName(item.shard);
  const why = (item) => (item.goal ? `${item.goal}: ` : '') + displayText(item, 'reason');
  return find('#plan-view').replaceChildren(
    make('p', {}, sumOf(plan)),
    ...partOf('Moves', plan.moves, (move) => [name(move), wayOf(move), why(move)], true),
    ...partOf('Leader transfers', plan.transfers, (one) => [name(one), wayOf(one), why(one)],
              plan.moves.length === 0),
    ...partOf('Skipped or deferred', plan.rejected, (one) => [name(one), one.rule, why(one)],
              plan.moves.length + plan.transfers.length === 0));
}

makeButton.addEventListener('click', async () => {
  plan = await act(makeButton, 'Failed to compute a plan', '', 'POST', 'v1/admin/plan');
  paint();
});
runButton.addEventListener('click', async () => {
  const answer = await act(runButton, 'Failed to run the plan', 'Plan started.', 'POST',
                           `v1/admin/plan/${plan.id}:execute`);
  if (!answer) return;
  plan = null;
  paint();
  makeButton.focus();
});
dropButton.addEventListener('click', () => {
  plan = null;
  paint();
  makeButton.focus();
});

export function showPlan({cluster}) {
  const denial = hasRole('admin') ? '' : '; previewing a plan requires the role admin';
  say(find('#plan-hint'), `automatic rebalancing is ${cluster.rebalance}${denial}`);
}
