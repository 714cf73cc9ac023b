// What came of what the user asked for, and questions before what is not undone in a moment.
import {administer, explain} from './api.js';
import {find, make, say, whileBusy} from './dom.js';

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

// Returns the result of `work`, or null after reporting its failure.
export async function attempt(button, failure, work) {
  try {
    return await whileBusy(button, work);
  } catch (error) {
    tell(`${failure}: ${explain(error)}`, true);
    return null;
  }
}

// Sends a request and says how it went.
export async function act(button, failure, done, method, path, body) {
  const answer = await attempt(button, failure, () => administer(method, path, body));
  if (answer && done) tell(done);
  return answer;
}

// Whether the user agrees. `field` is an element with inputs, which must be valid for a yes.
export function asked(text, yes, field = '') {
  const dialog = find('#question');
  // A slow request can ask while another question is open. One answer must not count for both.
  if (dialog.open) return Promise.resolve(false);
  say(find('#question-text'), text);
  say(find('#question-yes'), yes);
  find('#question-field').replaceChildren(field);
  dialog.returnValue = '';
  dialog.showModal();
  return new Promise((resolve) => {
    dialog.addEventListener('close', () => resolve(dialog.returnValue === 'yes'), {once: true});
  });
}

find('#question form').addEventListener('submit', (event) => {
  event.preventDefault();
  find('#question').close('yes');
});
find('#question-no').addEventListener('click', () => find('#question').close(''));
