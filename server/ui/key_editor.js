// Shows one key and its value, only ever as the text of form fields. Every change is conditional on
// the version that is shown.
import {fromEscaped, fromText, toEscaped, toText, truncated} from './bytes.js';
import {find, mark, say, show, whileBusy} from './dom.js';
import {bytes, moment} from './format.js';
import {deleteKey, explainKeyError, readKey, writeKey} from './key_store.js';
import {asked, tell} from './notices.js';
import {hasRole, learnRole} from './role.js';

const ABSENT = '0';  // the version of a key that does not exist
const PREVIEW_BYTES = 64 << 10;  // a text field takes many seconds to lay out a megabyte
const form = find('#editor');
const fields = form.elements;
let record = null;  // as from readKey; while one is loading, it has no version
let unedited = [];  // the entries() that stand for `record`
let keysChanged = null;
let keyRead = null;

export function onKeysChanged(callback) {
  keysChanged = callback;
}

export function onKeyRead(callback) {
  keyRead = callback;
}

function showProblem(text) {
  say(find('#key-problem'), text);
  show(find('#key-problem'), text !== '');
}

function showValue(value, preferEscapes) {
  const text = preferEscapes ? null : toText(value);
  fields.escaped.checked = text === null;
  fields.value.value = text ?? toEscaped(value);
}

const enteredValue = (isEscaped) => (isEscaped ? fromEscaped : fromText)(fields.value.value);

const entries = () => [fields.key.value, fields.value.value, fields.ttl.value];

// The next showRecord() would lose something that the user has typed.
export const hasUnsavedEdit = () =>
  !form.hidden && entries().some((text, i) => text !== unedited[i]);

export const mayDiscardEdit = async () =>
  !hasUnsavedEdit() || asked(`Discard your changes to the key "${fields.key.value}"?`, 'Discard');

// A preview cannot be saved, because that would truncate the value.
function showStoredValue(limit) {
  const value = record.value ?? new Uint8Array();
  const isPreview = value.length > limit;
  showValue(truncated(value, limit), false);
  unedited = [toEscaped(record.key), fields.value.value, ''];
  showProblem(isPreview ? `Showing only the first ${bytes(limit)} of the value.` : '');
  fields.escaped.disabled = isPreview;
  fields.value.readOnly = isPreview || !record.version || !hasRole('write');
  show(find('#key-expand'), isPreview);
  show(find('#key-save'), Boolean(record.version) && !isPreview);
}

function showRecord(shown, facts) {
  record = shown;
  const isNew = record.version === ABSENT;
  fields.key.value = toEscaped(record.key);
  fields.key.readOnly = !isNew;
  fields.ttl.value = '';
  mark(fields.ttl, 'placeholder', record.expiresAt ? 'unchanged, or "none"' : 'such as 30s or 2h');
  showStoredValue(PREVIEW_BYTES);
  say(find('#key-facts'), facts);
  show(find('#key-reload'), !isNew);
  show(find('#key-delete'), Boolean(record.version) && !isNew);
  show(form, true);
}

export async function editKey(key) {
  const loading = {key};
  showRecord(loading, 'Loading…');
  form.focus();
  try {
    const found = await readKey(key);
    if (record !== loading) return;
    if (!found) return showRecord({key, version: ABSENT}, 'This key no longer exists.');
    keyRead(found);
    const size = bytes(found.value.length);
    const expiry = found.expiresAt ? `expires ${moment(found.expiresAt)}` : 'does not expire';
    showRecord(found, `Version ${found.version} · ${size} · ${expiry}`);
  } catch (error) {
    if (record !== loading) return;
    say(find('#key-facts'), '');
    showProblem(`Failed to read the key: ${explainKeyError(error)}.`);
  }
}

export function editNewKey(prefix) {
  showRecord({key: new Uint8Array(), version: ABSENT}, 'New key');
  fields.key.value = prefix;
  unedited = entries();
  fields.key.focus();
}

// A put without a time to live removes the expiry.
function enteredTtl() {
  const text = fields.ttl.value.trim();
  if (text) return text === 'none' ? undefined : text;
  return record.expiresAt ? 'keep' : undefined;
}

function failureOf(verb, error, version) {
  if (error.status === 412) {
    return version === ABSENT ? 'Nothing was changed: this key already exists.' :
      'Nothing was changed: the key was modified or deleted after you opened it. Reload it first.';
  }
  if (!hasRole('write')) return 'Nothing was changed: this token can only read.';
  const isRefused = error instanceof SyntaxError || error.outcome === 'not_applied';
  return isRefused ? `Failed to ${verb} the key: ${explainKeyError(error)}.` :
    `The change may or may not have been applied: ${explainKeyError(error)}. Reload to check.`;
}

// `action` gets the record and returns what to do afterwards, if the record is still shown.
async function submit(button, verb, action) {
  const current = record;
  showProblem('');
  await whileBusy(button, async () => {
    try {
      const afterwards = await action(current);
      tell(`Key ${verb}d.`);
      if (current.version === ABSENT || verb === 'delete') keysChanged();
      if (record === current) afterwards();
    } catch (error) {
      if (error.status === 403) await learnRole();  // the token's role may have been lowered
      const text = failureOf(verb, error, current.version);
      if (record === current) showProblem(text);
      else tell(text, true);
    }
  });
}

form.addEventListener('submit', (event) => {
  event.preventDefault();
  // Enter in a field submits the form even without the button.
  if (find('#key-save').hidden || !hasRole('write')) return;
  submit(find('#key-save'), 'save', async ({version}) => {
    const key = fromEscaped(fields.key.value);
    await writeKey(key, version, enteredValue(fields.escaped.checked), enteredTtl());
    return () => editKey(key);
  });
});

find('#key-delete').addEventListener('click', async () => {
  if (!await asked(`Delete the key "${toEscaped(record.key)}"?`, 'Delete')) return;
  await submit(find('#key-delete'), 'delete', async ({key, version}) => {
    await deleteKey(key, version);
    return () => show(form, false);
  });
});

find('#key-expand').addEventListener('click', () => showStoredValue(Infinity));
find('#key-reload').addEventListener('click', async () => {
  if (await mayDiscardEdit()) editKey(record.key);
});

fields.escaped.addEventListener('change', () => {
  const wanted = fields.escaped.checked;
  try {
    const isUnedited = fields.value.value === unedited[1];
    showValue(enteredValue(!wanted), wanted);
    if (isUnedited) unedited[1] = fields.value.value;
    showProblem(fields.escaped.checked === wanted ? '' :
      'This value has bytes that can be shown only as escapes.');
  } catch (error) {
    fields.escaped.checked = true;
    showProblem(`Cannot convert the value: ${error.message}.`);
  }
});
