// Ordinary calls of the generated client, without a check of which answer came.
// Usage: node client.js URL
import assert from "node:assert/strict";
import createClient from "openapi-fetch";
import type {components, paths} from "./decree.js";

const client = createClient<paths>({baseUrl: process.argv[2]});
// Without this, openapi-fetch sends a value as a JSON string, with the quotes.
const bodySerializer = (body: string): string => body;
const timeout = "30s";

// Like `if (error) throw error`, this rules out only the failure.
function dataOf<T>(answer: {data?: T; error?: components["schemas"]["Problem"]}): T {
  if (answer.data === undefined) throw new Error(JSON.stringify(answer.error));
  return answer.data;
}

async function keys(): Promise<void> {
  const params = {path: {key: "{user}/+47 ?#%"}, query: {timeout}};
  const created = await client.PUT("/v1/kv/{key}", {params, body: "Ada", bodySerializer});
  assert.equal(created.response.status, 201);
  const header = {"If-Match": created.response.headers.get("ETag") ?? ""};
  const replace = {params: {...params, header}, body: "Müller", bodySerializer};
  assert.equal((await client.PUT("/v1/kv/{key}", replace)).response.status, 200);
  assert.equal((await client.PUT("/v1/kv/{key}", replace)).error?.code, "precondition_failed");
  const value: string = dataOf(await client.GET("/v1/kv/{key}", {params, parseAs: "text"}));
  assert.equal(value, "Müller");

  const binary = {path: {key: "binary"}, query: {timeout}};
  const bytes = new Uint8Array([0, 255, 10]);
  await client.PUT("/v1/kv/{key}", {params: binary, body: "", bodySerializer: () => bytes});
  const read = await client.GET("/v1/kv/{key}", {params: binary, parseAs: "arrayBuffer"});
  assert.deepEqual(new Uint8Array(dataOf(read)), bytes);
  assert.equal((await client.DELETE("/v1/kv/{key}", {params: binary})).response.status, 204);
  assert.equal((await client.GET("/v1/kv/{key}", {params: binary})).error?.code, "not_found");
}

async function batches(): Promise<void> {
  const params = {query: {timeout}};
  const first = dataOf(await client.POST("/v1/batch", {params, body: {ops: [
    {op: "put", key: "a", value: "1"},
    {op: "put", key: "b", value: "2", if_absent: true, ttl: "1h30m"},
    {op: "add", key: "n", delta: -5},
    {op: "get", key: "none"},
    {op: "delete", key: "gone"},
  ]}}));
  assert.deepEqual(first.results.map((result) => result.value),
                   [undefined, undefined, "-5", undefined, undefined]);
  const {version} = first.results[0];
  const second = dataOf(await client.POST("/v1/batch", {params, body: {ops: [
    {op: "check", key: "a", if_version: version},
    {op: "touch", key: "b", ttl: "never"},
    {op: "put", key: "c", value: "3", ttl: null, if_version: null, if_absent: null},
    {op: "get", key: "a"},
  ]}}));
  assert.equal(second.results[3].value, "1");
  const {error} = await client.POST("/v1/batch", {params, body: {ops: [
    {op: "put", key: "a", value: "2", if_absent: true},
  ]}});
  assert.deepEqual([error?.status, error?.op, error?.version], [412, 0, version]);
}

async function scans(): Promise<void> {
  const prefix = "page/+";
  const written = ["1", "2", "3", "4", "5"].map((suffix) => prefix + suffix);
  dataOf(await client.POST("/v1/batch", {params: {query: {timeout}},
    body: {ops: written.map((key) => ({op: "put" as const, key, value: key}))}}));

  const query = {prefix, limit: 2, timeout};
  let page = dataOf(await client.GET("/v1/kv", {params: {query}}));
  const items = [...page.items];
  while (!page.complete) {
    page = dataOf(await client.GET("/v1/kv", {params: {query: {...query, cursor: page.cursor}}}));
    items.push(...page.items);
  }
  assert.deepEqual(items.map((item) => item.key), written);

  const last = await client.GET("/v1/kv", {params: {query: {...query, reverse: true}}});
  assert.equal(last.data?.items.map((item) => item.value)[0], "page/+5");
  const counted = await client.GET("/v1/kv", {params: {query: {prefix, count: true, timeout}}});
  const count: number = dataOf(counted).count;
  assert.equal(count, 5);
  const removed = await client.DELETE("/v1/kv", {params: {query: {prefix, timeout}}});
  assert.equal(removed.data?.deleted, 5);
}

async function watches(): Promise<void> {
  const {data} = await client.GET("/v1/watch", {
    params: {query: {key: "a", initial: true, timeout}}, parseAs: "stream"});
  assert.ok(data);
  const reader = data.pipeThrough(new TextDecoderStream()).getReader();
  let text = "";
  while (!text.includes("event: synced")) {
    const piece = await reader.read();
    assert.ok(!piece.done, text);
    text += piece.value;
  }
  await reader.cancel();
  const event: components["schemas"]["WatchEvent"] = JSON.parse(/data: (.*)/.exec(text)?.[1] ?? "");
  assert.deepEqual([event.key, event.value], ["a", "1"]);
}

async function administration(): Promise<void> {
  const query = {timeout};
  const {id} = dataOf(await client.GET("/v1/admin/shards", {params: {query}})).shards[1];
  const shard = await client.GET("/v1/admin/shards/{id}", {params: {path: {id}, query}});
  assert.equal(shard.data?.id, 1);
  // An open list accepts a value of a later release. A closed one keeps its exact type.
  const [node] = dataOf(await client.GET("/v1/admin/nodes", {params: {query}})).nodes;
  const labels: Record<components["schemas"]["Node"]["state"], string> = {up: "Up", later: "Later"};
  assert.equal(labels[node.state], "Up");
  const rebalance: "on" | "off" =
    dataOf(await client.GET("/v1/admin/cluster", {params: {query}})).rebalance;
  assert.equal(rebalance, "on");
  const settings = await client.PATCH("/v1/admin/settings", {
    params: {query}, body: {rebalance: "off"}});
  assert.equal(settings.data?.rebalance, "off");
  const token = await client.PUT("/v1/admin/tokens/{id}", {
    params: {path: {id: "app"}, query}, body: {role: "admin", hash: "sha256:" + "a".repeat(64)}});
  assert.equal(token.data?.prefix, "");
}

for (const part of [keys, batches, scans, watches, administration]) {
  await part();
  console.log(part.name);
}
