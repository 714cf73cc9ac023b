// What came of what the user asked for, and questions before what is not undone in a moment.
import {change, explain} from './api.js';
import {find, make, say} from './dom.js';

const SHOWN_MS = 6000;  // good news; bad news stays until it is dismissed

export function tell(text, isError = false) {
  const dismiss = make('button', {'aria-label': 'Dismiss', onclick: () => notice.remove()}, '×');
  const notice = make('li', {'data-state': isError ? 'bad' : 'good'}, make('span', {}, text),
                      dismiss);
  const notices = find('#notices');
  notices.append(notice);
  while (notices.children.length > 4) notices.firstElementChild.remove();
  if (!isError) setTimeout(() => notice.remove(), SHOWN_MS);
}

// Sends a request and says how it went. The button takes no second click meanwhile.
export async function act(button, what, done, method, path, body) {
  button.disabled = true;
  try {
    const answer = await change(method, path, body);
    if (done) tell(done);
    return answer;
  } catch (error) {
    tell(`${what}: ${explain(error)}`, true);
    return null;
  } finally {
    button.disabled = false;
  }
}

// Whether the user agrees.
export function asked(text, yes) {
  const dialog = find('#question');
  say(find('#question-text'), text);
  say(find('#question-yes'), yes);
  dialog.returnValue = '';
  dialog.showModal();
  return new Promise((resolve) => {
    dialog.addEventListener('close', () => resolve(dialog.returnValue === 'yes'), {once: true});
  });
}

find('#question-yes').addEventListener('click', () => find('#question').close('yes'));
find('#question-no').addEventListener('click', () => find('#question').close(''));
