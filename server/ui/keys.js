// The list of the key browser: a prefix search, one page at a time.
import {fromEscaped, toEscaped} from './bytes.js';
import {find, make, mark, say, show} from './dom.js';
import {bytes, moment, plural} from './format.js';
import {editKey, editNewKey, onKeyRead, onKeysChanged} from './key_editor.js';
import {explainKeyError, listKeys} from './key_store.js';

const PAGE_KEYS = 100;
const PREVIEW_BYTES = 100;
const [form, rows, more] = [find('#key-search'), find('#key-list'), find('#keys-more')];
let search = null;  // {prefix, cursor}

// Ends between two UTF-8 characters, because a part of one would be shown as escapes.
export function previewOf(value) {
  if (value.length <= PREVIEW_BYTES) return toEscaped(value);
  let end = PREVIEW_BYTES;
  while (end > PREVIEW_BYTES - 3 && (value[end] & 0xc0) === 0x80) --end;
  return `${toEscaped(value.subarray(0, end))}…`;
}

function fillRow(row, {value, scannedExpiry}) {
  const [, preview, size, expiry] = row.cells;
  say(preview, previewOf(value));
  say(size, bytes(value.length));
  say(expiry, scannedExpiry ? moment(scannedExpiry) : '–');
}

// The button is for the keyboard; its click reaches the row.
function rowOf(record) {
  const {key} = record;
  const row = make('tr', {onclick: () => {
    for (const other of rows.children) mark(other, 'aria-current', other === row && 'true');
    editKey(key);
  }}, make('td', {}, make('button', {}, toEscaped(key))), make('td', {class: 'value'}),
  make('td', {class: 'number'}), make('td', {class: 'number'}));
  fillRow(row, record);
  return row;
}

function refreshRow(record) {
  const name = toEscaped(record.key);
  const row = [...rows.children].find((one) => one.cells[0].textContent === name);
  if (row) fillRow(row, record);
}

async function loadPage() {
  const current = search;
  show(more, false);
  say(find('#keys-status'), 'Searching…');
  try {
    const prefix = fromEscaped(current.prefix);
    const {records, cursor} = await listKeys(prefix, current.cursor, PAGE_KEYS);
    if (current !== search) return;
    current.cursor = cursor;
    rows.append(...records.map(rowOf));
    show(find('#key-table'), rows.children.length > 0);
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
  show(find('#key-table'), false);
  loadPage();
}

form.addEventListener('submit', (event) => {
  event.preventDefault();
  openKeys();
});
more.addEventListener('click', loadPage);
find('#key-new').addEventListener('click', () => editNewKey(form.elements.prefix.value));
onKeysChanged(openKeys);
onKeyRead(refreshRow);
