// The list of the key browser: a prefix search, one page at a time.
import {fromEscaped, toEscaped} from './bytes.js';
import {find, make, mark, say, show} from './dom.js';
import {plural} from './format.js';
import {editKey, editNewKey, onKeysChanged} from './key_editor.js';
import {explainKeyError, listKeys} from './key_store.js';

const PAGE_KEYS = 100;
const [form, rows, more] = [find('#key-search'), find('#key-list'), find('#keys-more')];
let search = null;  // {prefix, cursor}

function rowOf(key) {
  const button = make('button', {onclick: () => {
    for (const other of rows.querySelectorAll('[aria-current]')) mark(other, 'aria-current', null);
    mark(button, 'aria-current', 'true');
    editKey(key);
  }}, toEscaped(key));
  return make('li', {}, button);
}

async function loadPage() {
  const current = search;
  show(more, false);
  say(find('#keys-status'), 'Searching…');
  try {
    const {keys, cursor} = await listKeys(fromEscaped(current.prefix), current.cursor, PAGE_KEYS);
    if (current !== search) return;
    current.cursor = cursor;
    rows.append(...keys.map(rowOf));
    const found = rows.children.length ? plural(rows.children.length, 'key') : 'No keys found';
    say(find('#keys-status'), cursor === null ? found : `First ${found}`);
    show(more, cursor !== null);
    show(form, true);
  } catch (error) {
    if (current !== search) return;
    say(find('#keys-status'), `Cannot list keys: ${explainKeyError(error)}.`);
    show(more, current.cursor !== '');
    show(form, error.code !== 'no_such_route');
  }
}

export function openKeys() {
  search = {prefix: form.elements.prefix.value, cursor: ''};
  rows.replaceChildren();
  loadPage();
}

form.addEventListener('submit', (event) => {
  event.preventDefault();
  openKeys();
});
more.addEventListener('click', loadPage);
find('#key-new').addEventListener('click', () => editNewKey(form.elements.prefix.value));
onKeysChanged(openKeys);
