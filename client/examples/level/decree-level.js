// An abstract-level database that keeps its entries in Decree, through the HTTP API.
import {Buffer} from "node:buffer";
import {AbstractIterator, AbstractLevel, AbstractSnapshot} from "abstract-level";

const FIRST_PAGE_ROWS = 16;
const MAX_PAGE_ROWS = 1000;
const MAX_BATCH_OPS = 512;
const RENEWAL_MS = 15_000; // A quarter of a snapshot's default TTL.

// Every byte is escaped, because keys need not be text.
const escape = (bytes) => Buffer.from(bytes).toString("hex").replace(/../g, "%$&");
const successor = (key) => Buffer.concat([key, Buffer.of(0)]);
const ignore = () => {};

function bytesOf(item, name) {
  if (name in item) return Buffer.from(item[name]);
  return `${name}_b64` in item ? Buffer.from(item[`${name}_b64`], "base64") : undefined;
}

// The keys with one prefix, at one node.
class Store {
  constructor(url, prefix, token) {
    this.url = url;
    this.prefix = Buffer.from(prefix);
    this.headers = token ? {Authorization: `Bearer ${token}`} : {};
  }

  key(key) {
    return Buffer.concat([this.prefix, key]);
  }

  // Returns the body, or undefined if a key does not exist.
  async send(method, path, parameters = {}, body = undefined) {
    const query = Object.entries({...parameters, timeout: "10s"})
      .filter(([, value]) => value !== undefined)
      .map(([name, value]) => `${name}=${Buffer.isBuffer(value) ? escape(value) : value}`);
    const response = await fetch(`${this.url}/v1/${path}?${query.join("&")}`,
                                 {method, body, headers: this.headers});
    const content = Buffer.from(await response.arrayBuffer());
    if (response.ok) return content;
    const isProblem = response.headers.get("Content-Type") === "application/problem+json";
    const problem = isProblem ? JSON.parse(content) : {detail: response.statusText};
    if (problem.code === "not_found") return undefined;
    throw Object.assign(new Error(`${problem.detail} (HTTP ${response.status})`),
                        {code: "LEVEL_IO_ERROR", problem});
  }

  async get(key, lease) {
    return this.send("GET", `kv/${escape(this.key(key))}`, {snapshot: await lease?.id});
  }

  async scan(parameters, lease) {
    const query = {...parameters, prefix: this.prefix, snapshot: await lease?.id};
    return JSON.parse(await this.send("GET", "kv", query));
  }

  async batch(ops) {
    const body = JSON.stringify({ops: ops.map(({op, key, value}) =>
      ({op, key_b64: this.key(key).toString("base64"), value_b64: value?.toString("base64")}))});
    return JSON.parse(await this.send("POST", "batch", {}, body)).results;
  }
}

// A snapshot in Decree, which is renewed until it is released.
class Lease {
  constructor(store) {
    this.store = store;
    this.id = store.send("POST", "snapshots", {prefix: store.prefix})
      .then((body) => JSON.parse(body).id);
    this.id.catch(ignore); // Its reads report the error.
    this.timer = setInterval(() => store.get(Buffer.of(0xff), this).catch(ignore), RENEWAL_MS);
    this.timer.unref();
  }

  // If this fails, the TTL ends the snapshot.
  async release() {
    clearInterval(this.timer);
    await this.id.then((id) => this.store.send("DELETE", `snapshots/${id}`)).catch(ignore);
  }
}

class DecreeSnapshot extends AbstractSnapshot {
  constructor(options, lease) {
    super(options);
    this.lease = lease;
  }

  async _close() {
    await this.lease.release();
  }
}

class DecreeIterator extends AbstractIterator {
  #store;
  #ownLease;
  #lease;
  #query;
  #start; // Inclusive.
  #end; // Exclusive.
  #page;

  constructor(db, options, store, ownLease) {
    super(db, options);
    this.#store = store;
    this.#ownLease = ownLease;
    this.#lease = ownLease ?? options.snapshot?.lease;
    this.#query = {reverse: options.reverse, keys_only: !options.values};
    this.#start = options.gte ?? (options.gt && successor(options.gt));
    this.#end = options.lte ? successor(options.lte) : options.lt;
    this.#restart(this.#start, this.#end);
  }

  #restart(start, end) {
    const range = {start: start && this.#store.key(start), end: end && this.#store.key(end)};
    this.#page = {range, items: [], complete: false, rows: FIRST_PAGE_ROWS};
  }

  _seek(target) {
    const inside = (!this.#start || target.compare(this.#start) >= 0) &&
                   (!this.#end || target.compare(this.#end) < 0);
    if (this.#query.reverse) this.#restart(this.#start, successor(target));
    else this.#restart(target, this.#end);
    this.#page.complete = !inside;
  }

  async _next() {
    return (await this._nextv(1))[0];
  }

  async _nextv(size) {
    const page = this.#page;
    while (page.items.length === 0 && !page.complete) {
      const limit = Math.min(Math.max(page.rows, size), this.limit - this.count, MAX_PAGE_ROWS);
      const query = {...this.#query, ...page.range, cursor: page.cursor, limit};
      Object.assign(page, await this.#store.scan(query, this.#lease), {rows: limit * 8});
    }
    return page.items.splice(0, size).map(
      (item) => [bytesOf(item, "key").subarray(this.#store.prefix.length), bytesOf(item, "value")]);
  }

  async _close() {
    await this.#ownLease?.release();
  }
}

export class DecreeLevel extends AbstractLevel {
  #store;
  #reads = new Set();

  // url: a node's HTTP address. Besides those of abstract-level, the options are:
  //   prefix             Comes before each key.
  //   token              A bearer token.
  //   implicitSnapshots  False spares each iterator its snapshot. It may then see later writes.
  constructor(url, {prefix = "level/", token, implicitSnapshots = true, ...options} = {}) {
    if (!prefix) throw new TypeError("the prefix must not be empty");
    super({encodings: {buffer: true}, permanence: true, has: true, implicitSnapshots,
           explicitSnapshots: true}, options);
    this.#store = new Store(url.replace(/\/$/, ""), prefix, token);
  }

  // A read or snapshot must not see the writes of later calls, whose requests could overtake it.
  #beforeWrites(read) {
    const forget = () => this.#reads.delete(read);
    this.#reads.add(read);
    read.then(forget, forget);
    return read;
  }

  #lease() {
    const lease = new Lease(this.#store);
    this.#beforeWrites(lease.id);
    return lease;
  }

  async _open() {
    await this.#store.scan({limit: 1, keys_only: true});
  }

  _snapshot(options) {
    return new DecreeSnapshot(options, this.#lease());
  }

  _iterator(options) {
    const needsOwn = this.supports.implicitSnapshots && !options.snapshot;
    return new DecreeIterator(this, options, this.#store, needsOwn ? this.#lease() : undefined);
  }

  async _get(key, {snapshot}) {
    const read = this.#store.get(key, snapshot?.lease);
    return snapshot ? read : this.#beforeWrites(read);
  }

  async _getMany(keys, options) {
    if (options.snapshot) return Promise.all(keys.map((key) => this._get(key, options)));
    const read = this.#store.batch(keys.map((key) => ({op: "get", key})));
    return (await this.#beforeWrites(read)).map((result) => bytesOf(result, "value"));
  }

  async _has(key, options) {
    return await this._get(key, options) !== undefined;
  }

  async _hasMany(keys, options) {
    return (await this._getMany(keys, options)).map((value) => value !== undefined);
  }

  async _put(key, value) {
    await this._batch([{type: "put", key, value}]);
  }

  async _del(key) {
    await this._batch([{type: "del", key}]);
  }

  async _batch(operations) {
    await Promise.allSettled(this.#reads);
    await this.#store.batch(operations.map(
      ({type, key, value}) => type === "put" ? {op: "put", key, value} : {op: "delete", key}));
  }

  async _clear(options) {
    const iterator = this.keys({...options, keyEncoding: "buffer"});
    try {
      for (let keys; (keys = await iterator.nextv(MAX_BATCH_OPS)).length > 0;) {
        await this._batch(keys.map((key) => ({type: "del", key})));
      }
    } finally {
      await iterator.close();
    }
  }
}
