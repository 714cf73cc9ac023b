// Reads and writes for the key browser. Keys travel in a query or a body: in a path, browsers and
// proxies rewrite such keys as ".." and "a//b", and the request would reach another key.
import {change, explain, readHeaders, readOnce} from './api.js';
import {fieldOf, toBase64, toEscaped, toUrl} from './bytes.js';

// A page may be empty although more follow.
async function scan(query, cursor) {
  for (;;) {
    const page = await readOnce(`v1/kv?${query}&cursor=${encodeURIComponent(cursor)}`);
    if (page.complete || page.items.length > 0) return page;
    cursor = page.cursor;
  }
}

const recordOf = (item) => ({key: fieldOf(item, 'key'), value: fieldOf(item, 'value'),
                             version: item.version, scannedExpiry: item.expires_at});

// {records, cursor}; the cursor is null after the last page. The server ends a page at 4 MiB.
export async function listKeys(prefix, cursor, limit) {
  const page = await scan(`prefix=${toUrl(prefix)}&limit=${limit}`, cursor);
  return {records: page.items.map(recordOf), cursor: page.complete ? null : page.cursor};
}

// The path route also tells the cluster's time. Its answer counts for the same version and size.
// `deadline` is on the page's clock, which need not agree with the cluster's.
async function readExpiry({key, value, version}) {
  // A proxy would resolve a dot segment, and pass the token to whatever it serves at that path.
  if (/(^|\/)\.\.?(\/|$)/.test(toEscaped(key))) return {isExpiryKnown: false};
  const headers = await readHeaders(`v1/kv/${toUrl(key)}`).catch(() => null);
  const size = Number(headers?.get('Content-Length') ?? value.length);
  if (headers?.get('ETag')?.replace('W/', '') !== `"${version}"` || size !== value.length) {
    return {isExpiryKnown: false};
  }
  if (!headers.has('Decree-Expires-At')) return {isExpiryKnown: true};
  const expiresAt = Number(headers.get('Decree-Expires-At'));
  const left = expiresAt - (Date.parse(headers.get('Date')) || Date.now());
  return {isExpiryKnown: true, expiresAt, deadline: Date.now() + left};
}

// {key, value, version, isExpiryKnown, expiresAt, deadline}, or null if the key does not exist.
export async function readKey(key) {
  const [item] = (await scan(`prefix=${toUrl(key)}&limit=1`, '')).items;
  if (!item || fieldOf(item, 'key').length !== key.length) return null;
  const record = recordOf(item);
  return {...record, ...await readExpiry(record)};
}

const apply = (op, key, fields) =>
  change('POST', 'v1/batch', {ops: [{op, key_b64: toBase64(key), ...fields}]});

// Both fail with status 412 unless the key has `version`. Version '0' means that it does not exist.
export const writeKey = (key, version, value, ttl) =>
  apply('put', key, {if_version: version, value_b64: toBase64(value), ttl});
export const deleteKey = (key, version) => apply('delete', key, {if_version: version});

export function explainKeyError(error) {
  if (error instanceof SyntaxError) return error.message;
  if (error.code !== 'no_such_route') return explain(error);
  return 'this is the admin address (decreed --admin-http), which does not serve keys. Use ' +
    'decree scan, or the HTTP API at the data address';
}
