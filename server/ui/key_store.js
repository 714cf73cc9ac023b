// Reads and writes for the key browser. Keys travel in a query or a body: in a path, browsers and
// proxies rewrite such keys as ".." and "a//b", and the request would reach another key.
import {change, explain, readOnce} from './api.js';
import {fieldOf, toBase64, toUrl} from './bytes.js';

// A page may be empty although more follow.
async function scan(query, cursor) {
  for (;;) {
    const page = await readOnce(`v1/kv?${query}&cursor=${encodeURIComponent(cursor)}`);
    if (page.complete || page.items.length > 0) return page;
    cursor = page.cursor;
  }
}

const recordOf = (item) => ({key: fieldOf(item, 'key'), value: fieldOf(item, 'value'),
                             version: item.version, expiresAt: item.expires_at});

// {records, cursor}; the cursor is null after the last page. The server ends a page at 4 MiB.
export async function listKeys(prefix, cursor, limit) {
  const page = await scan(`prefix=${toUrl(prefix)}&limit=${limit}`, cursor);
  return {records: page.items.map(recordOf), cursor: page.complete ? null : page.cursor};
}

// {key, value, version, expiresAt}, or null if the key does not exist.
export async function readKey(key) {
  const [item] = (await scan(`prefix=${toUrl(key)}&limit=1`, '')).items;
  return item && fieldOf(item, 'key').length === key.length ? recordOf(item) : null;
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
