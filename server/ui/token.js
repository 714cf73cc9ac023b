// The user's token, if the nodes require one. It is kept until the tab is closed.
import {find, say, show} from './dom.js';

const TOKEN = 'decree-token';
const REFUSED = 'decree-token-refused';  // carries the refusal across the reload
// fetch() throws on other characters in a header, which would look like a dead node.
const WELL_FORMED = /^[ -~]{1,1024}$/;
const form = find('#token');
let token = sessionStorage.getItem(TOKEN) ?? '';
let isLeaving = false;

export const credentials = () => (token ? {Authorization: `Bearer ${token}`} : {});
export const isSigningOut = () => isLeaving;

function keep(text) {
  token = WELL_FORMED.test(text) ? text : '';
  if (token) sessionStorage.setItem(TOKEN, token);
  else sessionStorage.removeItem(TOKEN);
  show(find('#sign-out'), token !== '');
}

// The reload drops everything that the token could read, wherever the page keeps it.
export function signOut() {
  keep('');
  isLeaving = true;
  location.reload();
}

// The node wants a token, or does not know the one that was sent. By now the user may have entered
// another one.
export function refuseToken(sent) {
  if (isLeaving || sent.Authorization !== credentials().Authorization) return;
  if (!token) return show(form, true);
  sessionStorage.setItem(REFUSED, 'yes');
  signOut();
}

// Calls `onToken` when the user has entered one.
export function askForToken(onToken) {
  const prompt = form.querySelector('span');
  keep(token);
  if (sessionStorage.getItem(REFUSED)) say(prompt, 'The token was not accepted.');
  sessionStorage.removeItem(REFUSED);
  form.addEventListener('submit', (event) => {
    event.preventDefault();
    keep(form.elements.token.value.trim());
    form.reset();
    if (!token) {
      return say(prompt, 'That is not a token. Check for curly quotes and other characters ' +
                         'outside ASCII.');
    }
    show(form, false);
    onToken();
  });
}
