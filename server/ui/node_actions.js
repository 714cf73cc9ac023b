// The buttons that take a node from service to removal: maintenance, drain and remove.
import {administer} from './api.js';
import {list, make, mark} from './dom.js';
import {plural, sentence} from './format.js';
import {isLeaving} from './model.js';
import {act, asked, attempt, tell} from './notices.js';

const MAINTENANCE_MINUTES = {usual: 10, most: 24 * 60};

const removed = new Set();
// A removed node stops, so it cannot report its own removal.
export const wasRemovedHere = (id) => removed.has(id);

const pathOf = (node, verb) => `v1/admin/nodes/${node.id}:${verb}`;
const sentences = (...parts) => parts.filter(Boolean).map((part) => ` ${sentence(part)}`).join('');

// A placement leader of the previous release rejects the field, and forecasts nothing.
const dryRun = (node, body) =>
  administer('POST', pathOf(node, 'drain'), {...body, dry_run: true}).catch((error) => {
    if (error.status !== 400) throw error;
    return {};
  });

// Says what the cluster would still survive, and forces only a risk that the user has seen.
async function takeOutOfService(button, node, {question, yes, failure, done, field, bodyOf}) {
  const forecast = await attempt(button, failure, () => dryRun(node, bodyOf()));
  if (!forecast) return;
  const {survives, warning, note} = forecast;
  const text = question + sentences(survives, warning && `warning: ${warning}`, note);
  if (!await asked(text, warning ? `${yes} anyway` : yes, field)) return;
  const answer = await act(button, failure, '', 'POST', pathOf(node, 'drain'),
                           {...bodyOf(), safe: !warning});
  if (answer) tell(done + sentences(answer.note));
}

const drain = (button, node) => takeOutOfService(button, node, {
  question: `Drain node ${node.id}? Its ${plural(node.replicas, 'replica')} will move to other ` +
    'nodes. You can then remove it.',
  yes: `Drain node ${node.id}`, failure: `Failed to drain node ${node.id}`,
  done: `Node ${node.id} is being drained.`, bodyOf: () => ({}),
});

function maintain(button, node) {
  const minutes = make('input', {type: 'number', min: 1, max: MAINTENANCE_MINUTES.most,
                                 value: MAINTENANCE_MINUTES.usual, required: ''});
  return takeOutOfService(button, node, {
    question: `Start maintenance of node ${node.id}? It hands over its leaders and keeps its ` +
      'replicas, which are not replaced while it is stopped.',
    yes: 'Start maintenance', failure: `Failed to start the maintenance of node ${node.id}`,
    done: `Node ${node.id} is in maintenance.`,
    field: make('label', {}, 'Duration in minutes ', minutes),
    bodyOf: () => ({for_s: 60 * minutes.valueAsNumber}),
  });
}

async function undrain(button, node) {
  const what = node.maintained_until ? 'maintenance' : 'drain';
  const answer = await act(button, `Failed to end the ${what} of node ${node.id}`, '', 'POST',
                           pathOf(node, 'undrain'));
  if (!answer) return;
  tell(answer.draining ? `The maintenance of node ${node.id} has ended, but its drain goes on.` :
    `The ${what} of node ${node.id} has ended.`);
}

async function remove(button, node) {
  const question = `Remove node ${node.id} from the cluster? This cannot be undone. It can join ` +
    'again only as a new node, with empty directories.';
  if (!await asked(question, `Remove node ${node.id}`)) return;
  const answer = await act(button, `Failed to remove node ${node.id}`,
                           `Node ${node.id} is removed.`, 'POST', pathOf(node, 'remove'));
  if (answer) removed.add(node.id);
}

const isInService = (node) => !node.maintained_until && !isLeaving(node);

const ACTIONS = [
  {name: 'Maintain', run: maintain, applies: (node) => isInService(node) && node.state === 'up'},
  {name: 'Drain', run: drain, applies: isInService},
  {name: 'End maintenance', run: undrain, applies: (node) => node.maintained_until},
  {name: 'Undrain', run: undrain, applies: (node) => isLeaving(node) && !node.maintained_until},
  {name: 'Remove', run: remove,
   applies: (node) => node.state === 'drained' || (node.state === 'dead' && node.replicas === 0)},
];

function create({name, run}) {
  const row = {};
  row.element = make('button', {'data-action': name, onclick: () => run(row.element, row.node)},
                     name);
  return row;
}

export function showActions(place, node) {
  list(place, ACTIONS.filter(({applies}) => applies(node)), ({name}) => name, create,
       (row, {name}) => {
         row.node = node;
         mark(row.element, 'aria-label', `${name}: node ${node.id}`);
       });
}
