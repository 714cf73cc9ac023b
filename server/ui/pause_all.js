// Pause all and Resume all. A paused move frees its share of the disk limits, and the planner would
// start another in its place. Pausing everything therefore also switches automatic moves off.
import {change, explain} from './api.js';
import {find, show} from './dom.js';
import {isEnded, isPaused, isSwitched} from './model.js';
import {asked, tell} from './notices.js';
import {load, save} from './saved.js';

const SWITCHES = ['rebalance', 'repair', 'drain', 'split'];
const CONCURRENCY = 4;
const ATTEMPTS = 5;
const RETRY_MS = 1000;
const [pauseButton, resumeButton] = [find('#pause-all'), find('#resume-all')];
let cluster = null;

const isPausable = (move) => !isEnded(move) && !isSwitched(move) && !isPaused(move);

// A cluster that is busy with moves may time out, and every request here is safe to repeat.
async function send(method, path, body) {
  for (let attempt = 1; ; ++attempt) {
    try {
      return await change(method, `v1/admin/${path}`, body);
    } catch (error) {
      if (error.status < 500 || attempt === ATTEMPTS) throw error;
      await new Promise((resolve) => setTimeout(resolve, RETRY_MS));
    }
  }
}

async function setSwitches(names, value) {
  if (names.length === 0) return;
  await send('PATCH', 'settings', Object.fromEntries(names.map((one) => [one, value])));
}

async function applyToMoves(verb, isWanted) {
  const queue = (await send('GET', 'moves?ended=0')).moves.filter(isWanted);
  const work = async () => {
    while (queue.length > 0) {
      await send('POST', `moves/${queue.shift().id}:${verb}`).catch((error) => {
        if (error.status !== 409) throw error;  // 409: the move has passed its cutover meanwhile
      });
    }
  };
  await Promise.all(Array.from({length: CONCURRENCY}, work));
}

async function pauseAll() {
  const settings = await send('GET', 'settings');
  const on = SWITCHES.filter((name) => settings[name] === 'on');
  // Saved first, because a request that times out may still take effect.
  save(cluster, 'paused', [...new Set([...load(cluster, 'paused'), ...on])]);
  await setSwitches(on, 'off');
  await send('DELETE', 'plan');
  await applyToMoves('pause', isPausable);
  await applyToMoves('pause', isPausable);  // those that were being started during the first pass
}

async function resumeAll() {
  await applyToMoves('resume', isPaused);
  await setSwitches(load(cluster, 'paused'), 'on');
  save(cluster, 'paused', []);
}

async function run(action, failure, success) {
  pauseButton.disabled = resumeButton.disabled = true;
  try {
    await action();
    tell(success);
  } catch (error) {
    tell(`${failure}: ${explain(error)}`, true);
  }
  pauseButton.disabled = resumeButton.disabled = false;
}

pauseButton.addEventListener('click', async () => {
  const agreed = await asked(
    'Pause all moves? Automatic rebalancing, repair, draining and splits stay off until you ' +
    'resume. If a plan is running, its moves that have not started are dropped.', 'Pause all');
  if (agreed) await run(pauseAll, 'Failed to pause all moves', 'All moves are paused.');
});
resumeButton.addEventListener('click', () =>
  run(resumeAll, 'Failed to resume all moves', 'All moves are resumed.'));

export function showPauseAll(facts) {
  cluster = facts.cluster;
  const saved = load(cluster, 'paused');
  const stillOff = saved.filter((name) => cluster[name] === 'off');
  // Forget a switch that was turned on elsewhere, so that a later choice to turn it off stands.
  if (stillOff.length < saved.length && !pauseButton.disabled && !facts.moves.some(isPaused) &&
      !facts.moves.some(isPausable)) {
    save(cluster, 'paused', stillOff);
  }
  show(pauseButton, facts.moves.some(isPausable));
  show(resumeButton, facts.moves.some(isPaused) || stillOff.length > 0);
}
