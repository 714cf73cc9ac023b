// The list of the key browser: a prefix search, one page at a time.
import {fromEscaped, toEscaped, truncated} from './bytes.js';
import {find, make, mark, say, show} from './dom.js';
import {bytes, moment, plural} from './format.js';
import {editKey, editNewKey, mayDiscardEdit, onKeyRead, onKeysChanged} from './key_editor.js';
import {explainKeyError, listKeys} from './key_store.js';

const PAGE_KEYS = 100;
const PREVIEW_BYTES = 100;
const [form, rows, more] = [find('#key-search'), find('#key-list'), find('#keys-more')];
let search = null;  // {prefix, cursor, metOutage}

const previewOf = (value) =>
  toEscaped(truncated(value, PREVIEW_BYTES)) + (value.length > PREVIEW_BYTES ? '…' : '');

function fillRow(row, {value, expiresAt}) {
  const [, preview, size, expiry] = row.cells;
  say(preview, previewOf(value));
  say(size, bytes(value.length));
  say(expiry, expiresAt ? moment(expiresAt) : '–');
}

// Tab stops at one key only, and the arrow keys lead to the others.
function makeTabStop(row) {
  for (const button of rows.querySelectorAll('button')) {
    button.tabIndex = row.contains(button) ? 0 : -1;
  }
}

const focusRow = (row) => row?.querySelector('button').focus();

async function openRow(row, key) {
  if (!await mayDiscardEdit()) return;
  for (const other of rows.children) mark(other, 'aria-current', other === row && 'true');
  makeTabStop(row);
  editKey(key);
}

// The button is for the keyboard; its click reaches the row.
function rowOf(record) {
  const {key} = record;
  const row = make('tr', {onclick: () => openRow(row, key), onfocusin: () => makeTabStop(row)},
                   make('td', {}, make('button', {}, toEscaped(key))), make('td', {class: 'value'}),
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
  current.metOutage = false;
  show(more, false);
  say(find('#keys-status'), 'Searching…');
  try {
    const prefix = fromEscaped(current.prefix);
    const {records, cursor} = await listKeys(prefix, current.cursor, PAGE_KEYS);
    if (current !== search) return;
    current.cursor = cursor;
    const added = records.map(rowOf);
    rows.append(...added);
    makeTabStop(added[0] ?? rows.lastElementChild);
    show(find('#key-table'), rows.children.length > 0);
    const found = rows.children.length ? plural(rows.children.length, 'key') : 'No keys found';
    say(find('#keys-status'), cursor === null ? found : `First ${found}`);
    show(more, cursor !== null);
    show(form, true);
  } catch (error) {
    if (current !== search) return;
    current.metOutage = !(error instanceof SyntaxError || error.status < 500);
    say(find('#keys-status'), `Cannot list keys: ${explainKeyError(error)}.`);
    show(more, current.cursor !== '');
    show(form, error.code !== 'no_such_route');
  }
}

// Runs after each round of the feed, so the list appears as soon as an outage ends.
export function retryKeys({trouble, cluster}) {
  if (search?.metOutage && !trouble && !cluster?.shards_unavailable) loadPage();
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
more.addEventListener('click', async () => {
  const last = rows.lastElementChild;
  focusRow(last);  // the button is about to disappear
  await loadPage();
  if (last.contains(document.activeElement)) focusRow(last.nextElementSibling);
});
rows.addEventListener('keydown', (event) => {
  const row = event.target.closest('tr');
  const next = {ArrowUp: row.previousElementSibling, ArrowDown: row.nextElementSibling,
                Home: rows.firstElementChild, End: rows.lastElementChild}[event.key];
  if (!next) return;
  event.preventDefault();
  focusRow(next);
});
find('#key-new').addEventListener('click', async () => {
  if (await mayDiscardEdit()) editNewKey(form.elements.prefix.value);
});
onKeysChanged(openKeys);
onKeyRead(refreshRow);
