// The cluster settings as a form. Only the fields that the user changed are sent.
import {administer, explain, readOnce} from './api.js';
import {find, make, say, show} from './dom.js';
import {sentence} from './format.js';
import {asked, attempt, tell} from './notices.js';

const DESCRIPTIONS = {
  rebalance: 'Move replicas automatically to even out disks and load',
  repair: 'Replace lost replicas automatically',
  drain: 'Move replicas off draining nodes',
  split: 'Split shards automatically; a split cannot be undone',
  split_bytes: 'Size above which a shard splits, in bytes',
  split_ops_per_s: 'Requests per second above which a shard splits',
  follower_reads: 'Followers answer linearizable reads of their own node',
  replicas: 'Replicas per shard',
  threshold_percent: 'Deviation from the mean at which balancing starts, in percent',
  disk_high_percent: 'Disk use above which replicas leave a disk, in percent',
  move_rate_bytes_per_s: 'Copy rate limit per disk, in bytes per second',
  moves_per_disk: 'Concurrent moves per disk, in each direction',
  dead_node_delay_s: 'Delay before the replicas of a dead node are replaced, in seconds',
  switch_wait_ms: 'Longest time that writes wait for a cutover to begin, in milliseconds',
  move_stall_s: 'Time without progress before a move is cancelled, in seconds',
  move_verify: 'Verify each move by reading all data again',
  leader_zones: 'Zones that leaders prefer, separated by commas',
};
// The values of a checked and of an unchecked box.
const choicesOf = (name) => name === 'move_verify' ? ['full', 'checksums'] : ['on', 'off'];
const form = find('#settings');
let settings = null;  // null until they have been read
let isLoading = false;

function inputOf(name, value) {
  if (Array.isArray(value)) return make('input', {name, type: 'text', value: value.join(',')});
  if (typeof value === 'number') {
    return make('input', {name, type: 'number', min: 1, value, required: ''});
  }
  return make('input', {name, type: 'checkbox', checked: value === choicesOf(name)[0] && ''});
}

function fieldOf([name, description]) {
  const input = inputOf(name, settings[name]);
  return make('label', {}, make('span', {}, description, make('small', {}, name)), input);
}

function fill(current) {
  settings = current;
  const offered = Object.entries(DESCRIPTIONS).filter(([name]) => settings && name in settings);
  show(find('#settings-fields'), false);  // passes the focus on, if a field has it
  find('#settings-fields').replaceChildren(...offered.map(fieldOf));
  show(find('#settings-fields'), true);
  show(find('#settings-save'), settings !== null);
}

function valueOf(input) {
  if (input.type === 'number') return input.valueAsNumber;
  if (input.type === 'text') return input.value.split(',').map((s) => s.trim()).filter(Boolean);
  return choicesOf(input.name)[input.checked ? 0 : 1];
}

const editedSettings = () => [...form.querySelectorAll('input')]
  .map((input) => [input.name, valueOf(input)])
  .filter(([name, value]) => String(value) !== String(settings[name]));

export const hasUnsavedSettings = () => editedSettings().length > 0;

const lossesSurvived = (replicas) => Math.floor((replicas - 1) / 2);

function mayReduce(from, to) {
  const [before, after] = [from, to].map(lossesSurvived);
  const warning = after === before ? '' :
    ` Warning: the number of lost nodes that a shard survives falls from ${before} to ${after}.`;
  return asked(`Reduce replicas from ${from} to ${to}? The surplus replicas will be deleted.` +
               warning, 'Reduce replicas');
}

// The server refuses a risky reduction. Only a risk that the user has seen is forced.
async function save(changes) {
  const patch = (body) => administer('PATCH', 'v1/admin/settings', body);
  try {
    return await patch(changes);
  } catch (error) {
    if (error.status !== 409 || !error.message.includes('"safe":false')) throw error;
    const agreed = await asked(sentence(`warning: ${error.message}`), 'Reduce anyway');
    return agreed ? patch({...changes, safe: false}) : null;
  }
}

form.addEventListener('submit', async (event) => {
  event.preventDefault();
  if (!hasUnsavedSettings()) return tell('No setting was changed.');
  const changes = Object.fromEntries(editedSettings());
  const {replicas} = changes;
  if (replicas < settings.replicas && !await mayReduce(settings.replicas, replicas)) return;
  const saved = await attempt(find('#settings-save'), 'Failed to save the settings',
                              () => save(changes));
  if (!saved) return;
  tell('Settings saved.');
  fill(saved);
});

// Runs after each round of the feed, so the form appears as soon as an outage ends.
export async function loadMissingSettings() {
  if (settings || isLoading) return;
  isLoading = true;
  try {
    fill(await readOnce('v1/admin/settings'));
    say(find('#settings-status'), '');
  } catch (error) {
    say(find('#settings-status'), `Failed to read the settings: ${explain(error)}. Retrying.`);
  }
  isLoading = false;
}

export function openSettings() {
  if (hasUnsavedSettings()) return;
  fill(null);
  loadMissingSettings();
}
