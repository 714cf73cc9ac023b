// Who the user is, where nodes ask: a token, kept until the tab is closed.
import {find, say, show} from './dom.js';

const PLACE = 'decree-token';
let token = sessionStorage.getItem(PLACE) ?? '';

function keep(text) {
  token = text;
  if (text) sessionStorage.setItem(PLACE, text);
  else sessionStorage.removeItem(PLACE);
  show(find('#sign-out'), text !== '');
}

export const credentials = () => (token ? {Authorization: `Bearer ${token}`} : {});

// The node wants a token, or does not know the one that was shown: it is not shown again. By now
// the user may have given another one.
export function refuseToken(shown) {
  if (shown.Authorization !== credentials().Authorization) return;
  if (token) say(find('#token span'), 'The token was not accepted.');
  keep('');
  show(find('#token'), true);
}

// Calls `onToken` when the user has given one.
export function askForToken(onToken) {
  const form = find('#token');
  keep(token);
  find('#sign-out').addEventListener('click', () => {
    keep('');
    location.reload();  // drops the keys and values that the token could read
  });
  form.addEventListener('submit', (event) => {
    event.preventDefault();
    keep(form.elements.token.value.trim());
    form.reset();
    show(form, false);
    onToken();
  });
}
