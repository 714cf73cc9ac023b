// Pause all and Resume all. The pause is the cluster's state, so every browser sees and can end it.
import {find, show} from './dom.js';
import {isPaused} from './model.js';
import {act, asked} from './notices.js';

const [pauseButton, resumeButton] = [find('#pause-all'), find('#resume-all')];

pauseButton.addEventListener('click', async () => {
  const agreed = await asked(
    'Pause all moves? No move, repair, drain or split goes on until you resume.', 'Pause all');
  if (!agreed) return;
  await act(pauseButton, 'Failed to pause all moves', 'All moves are paused.', 'POST',
            'v1/admin/moves:pause');
});
resumeButton.addEventListener('click', () =>
  act(resumeButton, 'Failed to resume all moves', 'All moves are resumed.', 'POST',
      'v1/admin/moves:resume'));

export function showPauseAll({cluster, moves}) {
  show(pauseButton, !cluster.moves_paused);
  show(resumeButton, cluster.moves_paused || moves.some(isPaused));
}
