openapi: 3.1.0
info:
  title: Decree
  version: 1.0.0
  summary: A sharded key-value store with live shard moves
  description: >-
    Any node can serve any request. Versions increase strictly within a shard and are never reused.
    In JSON, versions are strings and ids are numbers. Errors use application/problem+json. Every
    GET route also supports HEAD. A request waits for a leader election or a move's cutover to
    finish, up to its timeout. GET responses under `/v1/admin/` carry an ETag; send it in
    If-None-Match to get 304 if nothing changed. A node configured with tokens or a CA returns 401
    without credentials and 403 if the token lacks permission. GET and a batch of only gets and
    checks require the role `read`, key writes require `write`, and other changes require `admin`.
    A token can be limited to a key prefix.
    With a separate admin address (`decreed --admin-http`), `/v1/admin/...`, `/metrics` and
    the dashboard are served only there, and keys only on the data address; the wrong address
    returns 404 with the code `no_such_route`. A request for a host name that `decreed --allowed-hosts`
    does not allow returns 403. A `Warning` header says that part of a request was ignored.
    In a JSON request body, null means that a field is not set. A body with a Content-Encoding
    returns 415. A duration has one or more parts with the units ms, s, m, h and d, such as `500ms`
    or `1h30m`. Web pages of the origins in `decreed --cors-origins` may use the routes with the tag
    `data`; their OPTIONS preflight returns 204 and needs no token.
    `x-extensible-enum` lists the known values of a response field. Later releases may add values,
    so accept any string there. An `enum` in a response never changes.
  license: {name: Apache-2.0, identifier: Apache-2.0}
servers:
  - {url: 'http://127.0.0.1:4780', description: Default address of decreed --http}
security: [{}, {token: []}, {certificate: []}]
tags:
  - {name: data, description: Keys and values}
  - {name: node, description: Health and metadata of the node that receives the request}
  - {name: cluster, description: 'Nodes, shards, settings and the decree log'}
  - {name: moves, description: Shard moves and plans}
paths:
  /v1/kv/{key}:
    parameters:
      - {$ref: '#/components/parameters/key'}
      - {$ref: '#/components/parameters/timeout'}
    get:
      tags: [data]
      operationId: getKey
      summary: Read a value
      parameters:
        - {$ref: '#/components/parameters/consistency'}
        - {$ref: '#/components/parameters/maxStaleness'}
        - {$ref: '#/components/parameters/snapshot'}
        - {$ref: '#/components/parameters/ifNoneMatchRead'}
        - {$ref: '#/components/parameters/ifMatch'}
        - {$ref: '#/components/parameters/cluster'}
      responses:
        '200':
          description: The value, byte for byte
          headers: {ETag: {$ref: '#/components/headers/ETag'}, Decree-Expires-At: {$ref: '#/components/headers/ExpiresAt'},
                    Decree-Shard: {$ref: '#/components/headers/Shard'}, Decree-Epoch: {$ref: '#/components/headers/Epoch'},
                    Decree-Node: {$ref: '#/components/headers/Node'}, Decree-Cluster: {$ref: '#/components/headers/Cluster'}}
          content: {application/octet-stream: {schema: {type: string, format: binary}}}
        '304': {$ref: '#/components/responses/NotModified'}
        '404': {$ref: '#/components/responses/Problem'}
        '410': {$ref: '#/components/responses/Problem'}
        '412': {$ref: '#/components/responses/PreconditionFailed'}
        default: {$ref: '#/components/responses/Problem'}
    put:
      tags: [data]
      operationId: putKey
      summary: Write a value of up to 1 MiB
      description: The body is stored as sent. Its Content-Type is not kept.
      parameters:
        - {$ref: '#/components/parameters/ttl'}
        - {$ref: '#/components/parameters/ifMatch'}
        - {$ref: '#/components/parameters/ifNoneMatchWrite'}
        - {$ref: '#/components/parameters/idempotencyKey'}
        - {$ref: '#/components/parameters/session'}
        - {$ref: '#/components/parameters/sequence'}
        - {$ref: '#/components/parameters/oldest'}
        - {$ref: '#/components/parameters/cluster'}
      requestBody:
        required: true
        content: {application/octet-stream: {schema: {type: string, format: binary}}}
      responses:
        '200':
          description: Replaced
          headers: &written
            ETag: {$ref: '#/components/headers/ETag'}
            Decree-Expires-At: {$ref: '#/components/headers/ExpiresAt'}
            Decree-Shard: {$ref: '#/components/headers/Shard'}
            Decree-Epoch: {$ref: '#/components/headers/Epoch'}
            Decree-Node: {$ref: '#/components/headers/Node'}
            Decree-Cluster: {$ref: '#/components/headers/Cluster'}
        '201': {description: Created, headers: *written}
        '411': {$ref: '#/components/responses/Problem'}
        '412': {$ref: '#/components/responses/PreconditionFailed'}
        '413': {$ref: '#/components/responses/Problem'}
        '415': {$ref: '#/components/responses/Problem'}
        '422': {$ref: '#/components/responses/Problem'}
        default: {$ref: '#/components/responses/Problem'}
    delete:
      tags: [data]
      operationId: deleteKey
      summary: Delete a key
      parameters:
        - {$ref: '#/components/parameters/ifMatch'}
        - {$ref: '#/components/parameters/idempotencyKey'}
        - {$ref: '#/components/parameters/session'}
        - {$ref: '#/components/parameters/sequence'}
        - {$ref: '#/components/parameters/oldest'}
        - {$ref: '#/components/parameters/cluster'}
      responses:
        '204':
          description: The key was deleted or did not exist
          headers: {Decree-Deleted: {description: 'Whether the key existed', schema: {type: boolean}},
                    Decree-Shard: {$ref: '#/components/headers/Shard'}, Decree-Epoch: {$ref: '#/components/headers/Epoch'},
                    Decree-Node: {$ref: '#/components/headers/Node'}, Decree-Cluster: {$ref: '#/components/headers/Cluster'}}
        '412': {$ref: '#/components/responses/PreconditionFailed'}
        '422': {$ref: '#/components/responses/Problem'}
        default: {$ref: '#/components/responses/Problem'}
  /v1/kv:
    get:
      tags: [data]
      operationId: scan
      summary: Scan or count keys in key order across all shards
      description: >-
        A page or a count shows one instant. For one instant across pages, pass `snapshot`. A page
        may hold fewer items than `limit`; only `complete` marks the
        end of the scan. With `Accept-Encoding: gzip`, pages of 1 KiB or more are compressed.
      parameters:
        - {name: prefix, in: query, description: Return only keys with this prefix, schema: {type: string}}
        - {name: start, in: query, description: Inclusive lower bound, schema: {type: string}}
        - {name: end, in: query, description: Exclusive upper bound, schema: {type: string}}
        - {name: limit, in: query, description: 'Page size, capped at 10000', schema: {type: integer, minimum: 1, default: 1000}}
        - {name: cursor, in: query, description: Cursor from the previous page; keep the other parameters the same, schema: {type: [string, 'null']}}
        - {name: keys_only, in: query, description: Omit the values, schema: {type: boolean, default: false}}
        - {name: reverse, in: query, description: 'Descending key order. `start` stays the lower bound. A cursor is valid only in its own direction', schema: {type: boolean, default: false}}
        - {name: count, in: query, description: 'Return only the number of keys in the range. Not with `limit` or `cursor`', schema: {type: boolean, default: false}}
        - {$ref: '#/components/parameters/consistency'}
        - {$ref: '#/components/parameters/maxStaleness'}
        - {$ref: '#/components/parameters/snapshot'}
        - {$ref: '#/components/parameters/timeout'}
        - name: range_token
          in: query
          schema: {type: boolean, default: false}
          description: >-
            Also return `range_token`, for a batch's check_range. A page of `limit` items is then
            never `complete`. A page that is not `complete` covers nothing after its last item.
            A count covers the whole range, and returns 413 above 10000 keys.
        - {$ref: '#/components/parameters/cluster'}
      responses:
        '200':
          description: 'One page, or with `count=true` the count. If the prefix contains a complete `{tag}`, only one shard is read'
          headers: {Decree-Shard: {$ref: '#/components/headers/Shard'}, Decree-Epoch: {$ref: '#/components/headers/Epoch'},
                    Decree-Node: {$ref: '#/components/headers/Node'}, Decree-Cluster: {$ref: '#/components/headers/Cluster'}}
          content: {application/json: {schema: {$ref: '#/components/schemas/ScanAnswer'}}}
        '400': {$ref: '#/components/responses/Problem'}
        '410': {$ref: '#/components/responses/Problem'}
        '413': {$ref: '#/components/responses/Problem'}
        default: {$ref: '#/components/responses/Problem'}
    delete:
      tags: [data]
      operationId: deletePrefix
      summary: Delete all keys with a prefix
      description: >-
        The delete is not atomic, and is safe to repeat. Keys written meanwhile may remain. A prefix
        that is wider than the token's is narrowed to it. If the request fails after some keys were
        deleted, it returns 504 with their number in `deleted`. Conditions and Idempotency-Key are
        not accepted. The timeout applies to each step, not to the whole request.
      parameters:
        - {name: prefix, in: query, required: true, description: Delete the keys with this prefix, schema: {type: string, minLength: 1}}
        - {$ref: '#/components/parameters/timeout'}
        - {$ref: '#/components/parameters/cluster'}
      responses:
        '200':
          description: The keys were deleted
          headers: {Decree-Shard: {$ref: '#/components/headers/Shard'}, Decree-Epoch: {$ref: '#/components/headers/Epoch'},
                    Decree-Node: {$ref: '#/components/headers/Node'}, Decree-Cluster: {$ref: '#/components/headers/Cluster'}}
          content:
            application/json:
              schema: {type: object, required: [deleted], properties: {deleted: {type: integer, minimum: 0, description: Number of deleted keys}}}
        '400': {$ref: '#/components/responses/Problem'}
        default: {$ref: '#/components/responses/Problem'}
  /v1/batch:
    post:
      tags: [data]
      operationId: batch
      summary: Read and write keys of any shards atomically
      description: >-
        Conditions and gets see the state before the batch. If any operation fails, nothing is
        written. Unconditional puts and deletes of one key act in order, all return the version and
        expiry of the last, and count as one operation. Otherwise a key may be written only once.
        An empty batch succeeds, and its idempotency key is not remembered.
        The operations are limited to 512 and to 2 MiB in total, the values read to 2 MiB (64 KiB
        with an idempotency key), and the request body to 4 MiB.
        An add to a value that is not a number, or that overflows, returns 422.
        Ranges with more than 10000 keys together return 413.
      parameters:
        - {$ref: '#/components/parameters/timeout'}
        - {$ref: '#/components/parameters/idempotencyKey'}
        - {$ref: '#/components/parameters/session'}
        - {$ref: '#/components/parameters/sequence'}
        - {$ref: '#/components/parameters/oldest'}
        - {$ref: '#/components/parameters/cluster'}
      requestBody:
        required: true
        content: {application/json: {schema: {$ref: '#/components/schemas/Batch'}}}
      responses:
        '200':
          description: The batch was applied; one result per operation
          headers: {Decree-Shard: {$ref: '#/components/headers/Shard'}, Decree-Epoch: {$ref: '#/components/headers/Epoch'},
                    Decree-Node: {$ref: '#/components/headers/Node'}, Decree-Cluster: {$ref: '#/components/headers/Cluster'}}
          content: {application/json: {schema: {$ref: '#/components/schemas/BatchResults'}}}
        '400': {$ref: '#/components/responses/Problem'}
        '411': {$ref: '#/components/responses/Problem'}
        '412':
          description: A condition failed; nothing was written
          headers: {Decree-Shard: {$ref: '#/components/headers/Shard'}, Decree-Epoch: {$ref: '#/components/headers/Epoch'},
                    Decree-Node: {$ref: '#/components/headers/Node'}, Decree-Cluster: {$ref: '#/components/headers/Cluster'}}
          content: {application/problem+json: {schema: {$ref: '#/components/schemas/BatchProblem'}}}
        '413': {$ref: '#/components/responses/Problem'}
        '415': {$ref: '#/components/responses/Problem'}
        '422': {$ref: '#/components/responses/Problem'}
        default: {$ref: '#/components/responses/Problem'}
  /v1/sessions:
    post:
      tags: [data]
      operationId: createSession
      summary: Get a session, in which writes are safe to repeat
      description: >-
        The session is valid at every node, for all keys, and with any token of the same prefix.
        Use it for new writes for up to ten minutes. It need not be closed.
      parameters:
        - {$ref: '#/components/parameters/cluster'}
      responses:
        '200':
          description: A new session
          headers: {Decree-Node: {$ref: '#/components/headers/Node'}, Decree-Cluster: {$ref: '#/components/headers/Cluster'}}
          content:
            application/json:
              schema: {type: object, required: [session], properties: {session: {type: string, description: An opaque ID that needs no escaping in a URL}}}
        '422': {$ref: '#/components/responses/Problem'}
        default: {$ref: '#/components/responses/Problem'}
  /v1/versions:
    get:
      tags: [data]
      operationId: getVersions
      summary: Get a version that each shard has reached
      description: >-
        A key of that shard with a version up to this one was written before the response. Client
        libraries use it to validate fewer reads of a transaction. A shard that does not answer
        within 200 ms is left out.
      parameters:
        - {$ref: '#/components/parameters/cluster'}
      responses:
        '200':
          description: The versions by shard ID, as in the header Decree-Shard
          content:
            application/json:
              schema: {type: object, required: [versions], properties: {versions: {type: object, additionalProperties: {type: string}}}}
        '400': {$ref: '#/components/responses/Problem'}
        default: {$ref: '#/components/responses/Problem'}
  /v1/snapshots:
    post:
      tags: [data]
      operationId: takeSnapshot
      summary: Take a snapshot, whose reads all see one instant
      description: >-
        The instant lies within this request. Pass the ID as `snapshot` to gets, scans and counts at
        any node. Needs the role `read` for the prefix. Returns 429 if a node holds too many
        snapshots.
      parameters:
        - {name: prefix, in: query, description: Only keys with this prefix can be read, schema: {type: string}}
        - {name: ttl, in: query, description: 'It ends once it has not been read for this long, at most 1h', schema: {type: string, default: 1m}}
        - {name: narrow, in: query, description: "If the token has a longer prefix, take a snapshot of that instead of returning 403", schema: {type: boolean, default: false}}
        - {name: timeout, in: query, description: Timeout for taking the snapshot, schema: {type: string, default: 10s}}
        - {$ref: '#/components/parameters/cluster'}
      responses:
        '201':
          description: A new snapshot
          content:
            application/json:
              schema: {type: object, required: [id], properties: {id: {type: string, description: An opaque ID that needs no escaping in a URL. It grants no rights}}}
        '400': {$ref: '#/components/responses/Problem'}
        '422': {$ref: '#/components/responses/Problem'}
        '429': {$ref: '#/components/responses/Problem'}
        default: {$ref: '#/components/responses/Problem'}
  /v1/snapshots/{id}:
    delete:
      tags: [data]
      operationId: releaseSnapshot
      summary: Release a snapshot
      description: Needs the role `read` for the snapshot's prefix.
      parameters:
        - {name: id, in: path, required: true, description: The ID of the snapshot, schema: {type: string}}
        - {$ref: '#/components/parameters/cluster'}
      responses:
        '204': {description: The snapshot was released or had already ended}
        '400': {$ref: '#/components/responses/Problem'}
        default: {$ref: '#/components/responses/Problem'}
  /v1/watch:
    get:
      tags: [data]
      operationId: watch
      summary: Stream key changes as server-sent events
      description: >-
        Every put and delete of a watched key is delivered at least once, in order within its shard.
        Each event has a type (`put` or `delete`), `data` (see WatchEvent) and an `id`. An expiry is
        reported as a delete, and a batch as one event per key. The response starts once all later
        writes are guaranteed to be delivered, which can take up to `timeout` (default 10 seconds).
        After a disconnect, send `Last-Event-ID` to any node to resume. History is kept for ten
        minutes, up to 16 MiB per shard, or more in a store with fewer than 64.
        If the position is no longer available, one `event: reset`
        marks the gap and the stream is complete from there on. A keep-alive comment is sent at
        least every 5 seconds, with a newer `id` when the stream is idle. A request that resumes, or
        whose Accept header names `text/event-stream`, gets no 503 or 429 for a temporary failure,
        because an EventSource would close. It gets 200 with the problem as a comment, `retry` and an
        `id` to reconnect with, and the stream ends.
      parameters:
        - name: prefix
          in: query
          schema: {type: string}
          description: 'Watch only keys with this prefix. If it contains a complete `{tag}`, only one shard is watched'
        - {name: key, in: query, description: Watch only this key. Not with `prefix`, schema: {type: string, minLength: 1}}
        - name: initial
          in: query
          schema: {type: boolean, default: false}
          description: >-
            First send the current values as `put` events in key order, then `event: synced`, then
            the changes, with no gap. A watch that resumes does not get the values again. After a
            `reset` it does, followed by another `synced`, so clear your copy on `reset`.
        - name: progress
          in: query
          schema: {type: boolean, default: false}
          description: >-
            Send the position as `event: progress`, at the start and with each keep-alive. Use it
            with parsers that discard an `id` without `data`, such as Node's eventsource.
        - name: Last-Event-ID
          in: header
          schema: {type: string}
          description: Resume after the event with this id
        - {name: cursor, in: query, description: 'The same as Last-Event-ID, which overrides it', schema: {type: string}}
        - {name: timeout, in: query, description: Timeout for starting the watch, schema: {type: string, default: 10s}}
        - {$ref: '#/components/parameters/cluster'}
      responses:
        '200':
          description: Event stream in UTF-8; ends when the client disconnects or the node stops
          headers: {Decree-Shard: {$ref: '#/components/headers/Shard'}, Decree-Epoch: {$ref: '#/components/headers/Epoch'},
                    Decree-Node: {$ref: '#/components/headers/Node'}, Decree-Cluster: {$ref: '#/components/headers/Cluster'}}
          content: {text/event-stream: {schema: {$ref: '#/components/schemas/WatchEvent'}}}
        '400': {$ref: '#/components/responses/Problem'}
        default: {$ref: '#/components/responses/Problem'}
  /livez:
    get:
      tags: [node]
      operationId: getLive
      security: []
      summary: Check liveness
      responses:
        '200': {description: The process is running, content: {text/plain: {schema: {type: string}}}}
        '400': {$ref: '#/components/responses/Problem'}
  /readyz:
    get:
      tags: [node]
      operationId: getReady
      security: []
      summary: Check readiness
      description: Every form fails while the node waits for `--restore-if-new`. The data routes then return 503 too
      parameters:
        - name: strict
          in: query
          description: Also require that this node has caught up and its shards have all their voters
          schema: {type: boolean, default: false}
        - name: serving
          in: query
          description: Also require that this node has reached some shard's quorum within five seconds
          schema: {type: boolean, default: false}
        - name: caught_up
          in: query
          description: Also require that this node has caught up and its shards have a quorum
          schema: {type: boolean, default: false}
      responses:
        '200': {description: The node is ready to serve requests, content: {text/plain: {schema: {type: string}}}}
        '400': {$ref: '#/components/responses/Problem'}
        '503': {$ref: '#/components/responses/Problem'}
  /version:
    get:
      tags: [node]
      operationId: getVersion
      summary: Get the program name and version
      responses:
        '200':
          description: Program and version
          content:
            application/json:
              schema: {type: object, required: [program, version],
                       properties: {program: {type: string}, version: {type: string}}}
        '401': {$ref: '#/components/responses/Problem'}
  /metrics:
    get:
      tags: [node]
      operationId: getMetrics
      summary: Get metrics in Prometheus text format
      responses:
        '200': {description: The metrics, content: {text/plain: {schema: {type: string}}}}
        '401': {$ref: '#/components/responses/Problem'}
  /openapi.json:
    get:
      tags: [node]
      operationId: getOpenApi
      summary: Get this OpenAPI document
      responses:
        '200': {description: OpenAPI 3.1, content: {application/json: {schema: {type: object}}}}
        '401': {$ref: '#/components/responses/Problem'}
  /:
    get:
      tags: [node]
      operationId: getRoot
      security: []
      summary: List the main endpoints and redirect to the dashboard
      responses:
        '308': {$ref: '#/components/responses/ToTheDashboard'}
        '404': {$ref: '#/components/responses/Problem'}
        default: {$ref: '#/components/responses/Problem'}
  /ui:
    get:
      tags: [node]
      operationId: getUiRedirect
      security: []
      summary: Redirect to the dashboard
      responses:
        '308': {$ref: '#/components/responses/ToTheDashboard'}
        '404': {$ref: '#/components/responses/Problem'}
        default: {$ref: '#/components/responses/Problem'}
  /ui/index.html:
    get:
      tags: [node]
      operationId: getUi
      security: []
      summary: Get the dashboard
      description: The same page is served at `/ui/`.
      parameters: [{$ref: '#/components/parameters/ifNoneMatchRead'}]
      responses:
        '200':
          description: 'The dashboard page, which loads its assets and data from this node'
          headers: {ETag: {$ref: '#/components/headers/ETag'}}
          content: {text/html: {schema: {type: string}}}
        '304': {description: Not modified; If-None-Match matches the current version}
        '404': {$ref: '#/components/responses/Problem'}
  /ui/{file}:
    parameters:
      - {name: file, in: path, required: true, description: File name such as `main.js`, schema: {type: string}}
      - {$ref: '#/components/parameters/ifNoneMatchRead'}
    get:
      tags: [node]
      operationId: getUiFile
      security: []
      summary: 'Get a dashboard style sheet, script or image'
      responses:
        '200':
          description: The file
          headers: {ETag: {$ref: '#/components/headers/ETag'}}
          content: {text/javascript: {schema: {type: string}}, text/css: {schema: {type: string}},
                    image/svg+xml: {schema: {type: string}}}
        '304': {description: Not modified; If-None-Match matches the current version}
        '404': {$ref: '#/components/responses/Problem'}
  /v1/admin/cluster:
    get:
      tags: [cluster]
      operationId: getCluster
      summary: Get the cluster status
      parameters: [{$ref: '#/components/parameters/timeout'}]
      responses:
        '200': {description: Cluster status, content: {application/json: {schema: {$ref: '#/components/schemas/Cluster'}}}}
        '401': {$ref: '#/components/responses/Problem'}
        default: {$ref: '#/components/responses/Problem'}
  /v1/admin/upgrade:finalize:
    post:
      tags: [cluster]
      operationId: finalizeUpgrade
      summary: Raise the cluster's format level to the newest
      description: >-
        Afterwards no node can be downgraded. Answers 409 while a node runs an older release, and
        503 while a node that is not removed does not respond. Safe to repeat. Unless the nodes
        run with `--auto-finalize off`, the cluster does this by itself.
      parameters: [{$ref: '#/components/parameters/timeout'}]
      responses:
        '200':
          description: The cluster is at the newest level
          content:
            application/json:
              schema:
                type: object
                required: [format_level, previous_format_level]
                properties:
                  format_level: {type: integer}
                  previous_format_level: {type: integer}
        '409': {$ref: '#/components/responses/Problem'}
        default: {$ref: '#/components/responses/Problem'}
  /v1/admin/events:
    get:
      tags: [cluster]
      operationId: getEvents
      summary: Stream the cluster status as server-sent events
      description: >-
        Once per second, the node sends each of these events whose content changed: `cluster`,
        `nodes`, `placement`, `moves` (active moves and the last three finished), `shards` (less
        often in clusters with many shards) and `decrees` (the last 500, then new ones). Their
        `data` is the response of the matching `/v1/admin/...` route. `metrics` carries the request
        latency part of `/metrics` as a JSON string. `event: round` ends each round and includes
        `problem` if a query failed. Available over HTTP only.
      responses:
        '200':
          description: 'Event stream; ends when the client disconnects, the node stops or its tokens change'
          content: {text/event-stream: {schema: {type: string}}}
        '401': {$ref: '#/components/responses/Problem'}
        default: {$ref: '#/components/responses/Problem'}
  /v1/admin/nodes:
    get:
      tags: [cluster]
      operationId: getNodes
      summary: List nodes and their disks
      parameters: [{$ref: '#/components/parameters/timeout'}]
      responses:
        '200':
          description: The nodes
          content:
            application/json:
              schema: {type: object, required: [nodes],
                       properties: {nodes: {type: array, items: {$ref: '#/components/schemas/Node'}}}}
        '401': {$ref: '#/components/responses/Problem'}
        default: {$ref: '#/components/responses/Problem'}
  /v1/admin/nodes/{id}:inspect:
    parameters: [{$ref: '#/components/parameters/id'}, {$ref: '#/components/parameters/timeout'}]
    get:
      tags: [cluster]
      operationId: inspectNode
      summary: 'Get the version, settings, recent warnings and metrics of any node'
      responses:
        '200': {description: The node, content: {application/json: {schema: {$ref: '#/components/schemas/NodeItself'}}}}
        '404': {$ref: '#/components/responses/Problem'}
        default: {$ref: '#/components/responses/Problem'}
  /v1/admin/nodes:drain:
    parameters: [{$ref: '#/components/parameters/timeout'}]
    post:
      tags: [cluster]
      operationId: drainNodes
      summary: Drain several nodes together, so that no replica moves twice. If one of them cannot be drained, none is
      parameters: [{$ref: '#/components/parameters/idempotencyKey'}]
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              required: [nodes]
              properties:
                nodes: {type: array, minItems: 1, items: {$ref: '#/components/schemas/Id'}}
                safe: {$ref: '#/components/schemas/Safe'}
                dry_run: {$ref: '#/components/schemas/DryRun'}
      responses:
        '200': {$ref: '#/components/responses/Accepted'}
        '202': {$ref: '#/components/responses/Accepted'}
        '422': {$ref: '#/components/responses/Problem'}
        default: {$ref: '#/components/responses/Problem'}
  /v1/admin/nodes/{id}:drain:
    parameters: [{$ref: '#/components/parameters/id'}, {$ref: '#/components/parameters/timeout'}]
    post:
      tags: [cluster]
      operationId: drainNode
      summary: 'Move all replicas off a node; with for_s, move only leadership away for that many seconds'
      parameters: [{$ref: '#/components/parameters/idempotencyKey'}]
      requestBody:
        content:
          application/json:
            schema:
              type: object
              properties:
                for_s: {type: integer, minimum: 1}
                safe: {$ref: '#/components/schemas/Safe'}
                dry_run: {$ref: '#/components/schemas/DryRun'}
      responses:
        '200': {$ref: '#/components/responses/Accepted'}
        '202': {$ref: '#/components/responses/Accepted'}
        '422': {$ref: '#/components/responses/Problem'}
        default: {$ref: '#/components/responses/Problem'}
  /v1/admin/nodes/{id}:undrain:
    parameters: [{$ref: '#/components/parameters/id'}, {$ref: '#/components/parameters/timeout'}]
    post:
      tags: [cluster]
      operationId: undrainNode
      summary: Cancel a drain or end maintenance
      parameters: [{$ref: '#/components/parameters/idempotencyKey'}]
      responses:
        '202': {$ref: '#/components/responses/Accepted'}
        '409': {$ref: '#/components/responses/Problem'}
        default: {$ref: '#/components/responses/Problem'}
  /v1/admin/nodes/{id}:remove:
    parameters: [{$ref: '#/components/parameters/id'}, {$ref: '#/components/parameters/timeout'}]
    post:
      tags: [cluster]
      operationId: removeNode
      summary: Remove a drained or dead node from the cluster
      parameters: [{$ref: '#/components/parameters/idempotencyKey'}]
      responses:
        '202': {$ref: '#/components/responses/Accepted'}
        '422': {$ref: '#/components/responses/Problem'}
        default: {$ref: '#/components/responses/Problem'}
  /v1/admin/nodes/{id}:drain-disk:
    parameters: [{$ref: '#/components/parameters/id'}, {$ref: '#/components/parameters/timeout'}]
    post:
      tags: [cluster]
      operationId: drainDisk
      summary: Move all replicas off one disk of a node
      parameters: [{$ref: '#/components/parameters/idempotencyKey'}]
      requestBody:
        required: true
        content: {application/json: {schema: {type: object, required: [disk], properties: {disk: {$ref: '#/components/schemas/Id'}}}}}
      responses:
        '202': {$ref: '#/components/responses/Accepted'}
        '404': {$ref: '#/components/responses/Problem'}
        default: {$ref: '#/components/responses/Problem'}
  /v1/admin/nodes/{id}:undrain-disk:
    parameters: [{$ref: '#/components/parameters/id'}, {$ref: '#/components/parameters/timeout'}]
    post:
      tags: [cluster]
      operationId: undrainDisk
      summary: End the drain of a disk
      parameters: [{$ref: '#/components/parameters/idempotencyKey'}]
      requestBody:
        required: true
        content: {application/json: {schema: {type: object, required: [disk], properties: {disk: {$ref: '#/components/schemas/Id'}}}}}
      responses:
        '202': {$ref: '#/components/responses/Accepted'}
        '404': {$ref: '#/components/responses/Problem'}
        default: {$ref: '#/components/responses/Problem'}
  /v1/admin/nodes/{id}:remove-disk:
    parameters: [{$ref: '#/components/parameters/id'}, {$ref: '#/components/parameters/timeout'}]
    post:
      tags: [cluster]
      operationId: removeDisk
      summary: Remove an empty disk permanently
      parameters: [{$ref: '#/components/parameters/idempotencyKey'}]
      requestBody:
        required: true
        content: {application/json: {schema: {type: object, required: [disk], properties: {disk: {$ref: '#/components/schemas/Id'}}}}}
      responses:
        '202': {$ref: '#/components/responses/Accepted'}
        '404': {$ref: '#/components/responses/Problem'}
        default: {$ref: '#/components/responses/Problem'}
  /v1/admin/nodes:check-stop:
    get:
      tags: [cluster]
      operationId: checkStop
      summary: Check whether every shard and the placement group can write without some nodes
      parameters:
        - {name: nodes, in: query, required: true, description: Node IDs separated by commas, schema: {type: string}}
        - {$ref: '#/components/parameters/timeout'}
      responses:
        '200':
          description: The result
          content:
            application/json:
              schema:
                type: object
                required: [safe, groups, reason]
                properties:
                  safe: {type: boolean}
                  groups: {type: array, description: Those that could not write, items: {$ref: '#/components/schemas/ShardId'}}
                  reason: {type: string}
        '404': {$ref: '#/components/responses/Problem'}
        default: {$ref: '#/components/responses/Problem'}
  /v1/admin/shards:
    get:
      tags: [cluster]
      operationId: getShards
      summary: List shards and their replicas
      parameters: [{$ref: '#/components/parameters/timeout'}]
      responses:
        '200':
          description: The shards
          content:
            application/json:
              schema: {type: object, required: [shards],
                       properties: {shards: {type: array, items: {$ref: '#/components/schemas/Shard'}}}}
        '401': {$ref: '#/components/responses/Problem'}
        default: {$ref: '#/components/responses/Problem'}
  /v1/admin/shards/{id}:
    parameters: [{$ref: '#/components/parameters/shard'}, {$ref: '#/components/parameters/timeout'}]
    get:
      tags: [cluster]
      operationId: getShard
      summary: Get a shard
      responses:
        '200': {description: The shard, content: {application/json: {schema: {$ref: '#/components/schemas/Shard'}}}}
        '404': {$ref: '#/components/responses/Problem'}
        default: {$ref: '#/components/responses/Problem'}
  /v1/admin/shards/{id}:transfer-leader:
    parameters: [{$ref: '#/components/parameters/shard'}, {$ref: '#/components/parameters/timeout'}]
    post:
      tags: [cluster]
      operationId: transferLeader
      summary: Transfer the leadership of a shard to another voter
      parameters: [{$ref: '#/components/parameters/idempotencyKey'}]
      requestBody:
        required: true
        content:
          application/json: {schema: {type: object, required: [to], properties: {to: {$ref: '#/components/schemas/Id'}}}}
      responses:
        '202': {$ref: '#/components/responses/Accepted'}
        '422': {$ref: '#/components/responses/Problem'}
        default: {$ref: '#/components/responses/Problem'}
  /v1/admin/shards/{id}:check:
    parameters: [{$ref: '#/components/parameters/shard'}, {$ref: '#/components/parameters/timeout'}]
    post:
      tags: [cluster]
      operationId: checkShard
      summary: Compare the digests of all replicas at one slot, and each one's rows with its key count
      parameters: [{$ref: '#/components/parameters/idempotencyKey'}]
      responses:
        '200': {description: The digest of each replica, content: {application/json: {schema: {$ref: '#/components/schemas/Check'}}}}
        '404': {$ref: '#/components/responses/Problem'}
        default: {$ref: '#/components/responses/Problem'}
  /v1/admin/shards/{id}:split:
    parameters: [{$ref: '#/components/parameters/shard'}, {$ref: '#/components/parameters/timeout'}]
    post:
      tags: [moves]
      operationId: splitShard
      summary: Split a shard in two
      description: >-
        Returns 409 while the shard moves or sweeps, and 422 if it cannot split.
        Shards never merge.
      parameters: [{$ref: '#/components/parameters/idempotencyKey'}]
      requestBody:
        content:
          application/json:
            schema:
              type: object
              properties:
                force: {type: [boolean, 'null'], deprecated: true, description: Has no effect}
                during_sweep: {type: [boolean, 'null'], description: 'Split although the shard is `sweeping`. One compaction then serves both splits'}
      responses:
        '202':
          description: The split has started, as a move of kind `split`
          headers: {Location: {description: The move, schema: {type: string}}}
          content: {application/json: {schema: {$ref: '#/components/schemas/Named'}}}
        '409': {$ref: '#/components/responses/Problem'}
        '422': {$ref: '#/components/responses/Problem'}
        default: {$ref: '#/components/responses/Problem'}
  /v1/admin/placement:
    get:
      tags: [cluster]
      operationId: getPlacement
      summary: 'Get the placement group, which assigns shards to nodes'
      parameters: [{$ref: '#/components/parameters/timeout'}]
      responses:
        '200': {description: The group in the format of a shard, content: {application/json: {schema: {$ref: '#/components/schemas/Shard'}}}}
        '401': {$ref: '#/components/responses/Problem'}
        default: {$ref: '#/components/responses/Problem'}
  /v1/admin/compact:
    parameters: [{$ref: '#/components/parameters/timeout'}]
    get:
      tags: [cluster]
      operationId: getLatestCompaction
      summary: Get the progress of the latest compaction
      responses:
        '200': {description: The compaction, content: {application/json: {schema: {$ref: '#/components/schemas/Compaction'}}}}
        '404': {$ref: '#/components/responses/Problem'}
        default: {$ref: '#/components/responses/Problem'}
    post:
      tags: [cluster]
      operationId: startCompaction
      summary: Reclaim the disk space of deleted data on every replica
      description: >-
        Compacts all numbered shards, or the one named in the query or the body. If a compaction is
        running, the request joins it and adds the shards that it lacks. Safe to repeat.
      parameters:
        - {$ref: '#/components/parameters/idempotencyKey'}
        - {name: shard, in: query, description: Compact only this shard, schema: {$ref: '#/components/schemas/ShardId'}}
      requestBody:
        content:
          application/json:
            schema: {type: object, properties: {shard: {$ref: '#/components/schemas/NullableShardId'}}}
      responses:
        '202':
          description: The compaction is running
          headers: {Location: {description: URL of its progress, schema: {type: string}}}
          content: {application/json: {schema: {$ref: '#/components/schemas/Compaction'}}}
        '404': {$ref: '#/components/responses/Problem'}
        default: {$ref: '#/components/responses/Problem'}
  /v1/admin/compact/{id}:
    parameters: [{$ref: '#/components/parameters/id'}, {$ref: '#/components/parameters/timeout'}]
    get:
      tags: [cluster]
      operationId: getCompaction
      summary: Get the progress of one of the last eight compactions
      description: If the placement leader changes, the compaction stops and the response is 404.
      responses:
        '200': {description: The compaction, content: {application/json: {schema: {$ref: '#/components/schemas/Compaction'}}}}
        '404': {$ref: '#/components/responses/Problem'}
        default: {$ref: '#/components/responses/Problem'}
  /v1/admin/snapshots:
    parameters: [{$ref: '#/components/parameters/timeout'}]
    get:
      tags: [cluster]
      operationId: getSnapshots
      summary: List the read snapshots of all nodes, the oldest first
      description: >-
        Without the role `admin`, only the caller's own snapshots have an ID and an owner. Those of
        backups are not listed.
      parameters:
        - {name: shard, in: query, description: Only snapshots that can read this shard, schema: {$ref: '#/components/schemas/Id'}}
      responses:
        '200':
          description: The snapshots
          content:
            application/json:
              schema:
                type: object
                required: [snapshots, unanswered]
                properties:
                  snapshots: {type: array, items: {$ref: '#/components/schemas/Snapshot'}}
                  unanswered: {$ref: '#/components/schemas/UnansweredNodes'}
                  note: {type: string, description: Why some IDs are null}
        '404': {$ref: '#/components/responses/Problem'}
        default: {$ref: '#/components/responses/Problem'}
    delete:
      tags: [cluster]
      operationId: releaseAllSnapshots
      summary: Release every listed snapshot
      responses:
        '200':
          description: The snapshots have ended on all nodes that answered
          content:
            application/json:
              schema:
                type: object
                required: [released, unanswered]
                properties:
                  released: {type: integer}
                  unanswered: {$ref: '#/components/schemas/UnansweredNodes'}
        '404': {$ref: '#/components/responses/Problem'}
        default: {$ref: '#/components/responses/Problem'}
  /v1/admin/settings:
    parameters: [{$ref: '#/components/parameters/timeout'}]
    get:
      tags: [cluster]
      operationId: getSettings
      summary: Get the cluster settings
      responses:
        '200': {description: All settings, content: {application/json: {schema: {$ref: '#/components/schemas/Settings'}}}}
        '401': {$ref: '#/components/responses/Problem'}
        default: {$ref: '#/components/responses/Problem'}
    patch:
      tags: [cluster]
      operationId: patchSettings
      summary: Update cluster settings
      requestBody:
        required: true
        content: {application/json: {schema: {$ref: '#/components/schemas/Settings'}}}
      responses:
        '200': {description: All settings, content: {application/json: {schema: {$ref: '#/components/schemas/Settings'}}}}
        '400': {$ref: '#/components/responses/Problem'}
        '409': {$ref: '#/components/responses/Problem'}
        default: {$ref: '#/components/responses/Problem'}
  /v1/admin/tokens:
    get:
      tags: [cluster]
      operationId: getTokens
      summary: List cluster-wide tokens
      description: Requires the role `admin`. Tokens that a node loads from `--auth-file` are not listed.
      parameters: [{$ref: '#/components/parameters/timeout'}]
      responses:
        '200':
          description: Token names and permissions
          content:
            application/json:
              schema: {type: object, required: [tokens],
                       properties: {tokens: {type: array, items: {$ref: '#/components/schemas/Token'}}}}
        '401': {$ref: '#/components/responses/Problem'}
        default: {$ref: '#/components/responses/Problem'}
  /v1/admin/tokens:export:
    get:
      tags: [cluster]
      operationId: exportTokens
      summary: Get the store's metadata for a backup, with the hashes of the tokens
      description: Requires the role `admin`.
      parameters: [{$ref: '#/components/parameters/timeout'}]
      responses:
        '200': {description: The store, content: {application/json: {schema: {$ref: '#/components/schemas/Store'}}}}
        '401': {$ref: '#/components/responses/Problem'}
        default: {$ref: '#/components/responses/Problem'}
  /v1/admin/store:
    get:
      tags: [cluster]
      operationId: getStore
      summary: Get the store's identity, its restore and its schedule of backups
      parameters: [{$ref: '#/components/parameters/timeout'}]
      responses:
        '200': {description: The store, content: {application/json: {schema: {$ref: '#/components/schemas/Store'}}}}
        '401': {$ref: '#/components/responses/Problem'}
        default: {$ref: '#/components/responses/Problem'}
  /v1/admin/store:begin-restore:
    post:
      tags: [cluster]
      operationId: beginRestore
      summary: Begin or resume a restore, and refuse clients until it ends
      description: A step of `decree restore`. Use that command instead.
      parameters: [{$ref: '#/components/parameters/timeout'}]
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              properties:
                after: {type: integer, description: The attempt that the store must still have}
                backup: {type: string}
                automatic: {type: boolean}
      responses:
        '200': {$ref: '#/components/responses/StoreChanged'}
        '409': {$ref: '#/components/responses/Problem'}
        default: {$ref: '#/components/responses/Problem'}
  /v1/admin/store:end-restore:
    post:
      tags: [cluster]
      operationId: endRestore
      summary: End a restore, and admit clients
      description: A step of `decree restore`, which first fences the attempt at every shard. Use that command instead.
      parameters: [{$ref: '#/components/parameters/timeout'}]
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              properties:
                attempt: {type: integer}
                complete: {type: boolean, description: 'If false, the restore is abandoned'}
                id: {type: string}
                generation: {type: integer}
                settings: {type: string}
      responses:
        '200': {$ref: '#/components/responses/StoreChanged'}
        '409': {$ref: '#/components/responses/Problem'}
        default: {$ref: '#/components/responses/Problem'}
  /v1/admin/store:schedule:
    post:
      tags: [cluster]
      operationId: recordSchedule
      summary: Record the schedule of backups, or end it
      description: Nodes with `--backup-to` call this. An empty object ends the schedule, as `decree backups off` does.
      parameters: [{$ref: '#/components/parameters/timeout'}]
      requestBody:
        required: true
        content: {application/json: {schema: {$ref: '#/components/schemas/BackupSchedule'}}}
      responses:
        '200': {$ref: '#/components/responses/StoreChanged'}
        '400': {$ref: '#/components/responses/Problem'}
        default: {$ref: '#/components/responses/Problem'}
  /v1/admin/store:shutdown:
    post:
      tags: [cluster]
      operationId: shutDown
      summary: Make the store read-only for a last backup, or record that backup
      description: >-
        Nodes with `--backup-to` call this when their stop ends a quorum. The response is sent once all
        live nodes know the change. The shutdown ends when every group has a quorum of nodes that are
        not stopping.
      parameters: [{$ref: '#/components/parameters/timeout'}]
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              properties:
                saved: {type: integer, description: The number of the request after which a backup has begun and succeeded}
      responses:
        '200':
          description: The change is recorded
          content:
            application/json:
              schema:
                type: object
                required: [number, shutdown]
                properties:
                  number: {type: integer, description: 'The number of this request, or 0 with saved'}
                  shutdown: {$ref: '#/components/schemas/Shutdown'}
        '409': {$ref: '#/components/responses/Problem'}
        default: {$ref: '#/components/responses/Problem'}
  /v1/admin/tokens/{id}:
    parameters: [{$ref: '#/components/parameters/tokenName'}, {$ref: '#/components/parameters/timeout'}]
    put:
      tags: [cluster]
      operationId: putToken
      summary: Create or replace a cluster-wide token
      description: >-
        The client generates the token and sends only its hash; `decree token add` does both. The
        response is sent once all live nodes have the token; `note` lists any nodes that may not
        have it yet. A cluster holds up to 1,000 tokens.
      requestBody:
        required: true
        content: {application/json: {schema: {$ref: '#/components/schemas/NewToken'}}}
      responses:
        '200': {description: Replaced; the previous token is revoked, content: {application/json: {schema: {$ref: '#/components/schemas/Token'}}}}
        '201': {description: Created, content: {application/json: {schema: {$ref: '#/components/schemas/Token'}}}}
        '400': {$ref: '#/components/responses/Problem'}
        '409': {$ref: '#/components/responses/Problem'}
        '422': {$ref: '#/components/responses/Problem'}
        default: {$ref: '#/components/responses/Problem'}
    delete:
      tags: [cluster]
      operationId: deleteToken
      summary: Revoke a token
      description: The response is sent once all live nodes reject the token; `note` lists any nodes that may still accept it.
      parameters: [{$ref: '#/components/parameters/idempotencyKey'}]
      responses:
        '200':
          description: Revoked
          content:
            application/json:
              schema: {type: object, required: [name], properties: {name: {type: string}, note: {type: string}}}
        '404': {$ref: '#/components/responses/Problem'}
        default: {$ref: '#/components/responses/Problem'}
  /v1/admin/decrees:
    get:
      tags: [cluster]
      operationId: getDecrees
      summary: List decrees (the audit log of the placement group) in order
      parameters:
        - {name: from, in: query, description: First slot to return, schema: {type: integer, minimum: 0, default: 0}}
        - {name: last, in: query, description: Return only this many of the newest decrees, schema: {type: integer, minimum: 0}}
        - {name: limit, in: query, description: 'Page size, capped at 10000; a slot is never split across pages', schema: {type: integer, minimum: 0}}
        - {$ref: '#/components/parameters/timeout'}
      responses:
        '200':
          description: The decrees
          content:
            application/json:
              schema: {type: object, required: [decrees],
                       properties: {decrees: {type: array, items: {$ref: '#/components/schemas/Decree'}}}}
        '401': {$ref: '#/components/responses/Problem'}
        default: {$ref: '#/components/responses/Problem'}
  /v1/admin/moves:
    parameters: [{$ref: '#/components/parameters/timeout'}]
    get:
      tags: [moves]
      operationId: getMoves
      summary: 'List the last 10,000 moves'
      parameters:
        - {name: ended, in: query, description: Include only this many of the most recently finished moves, schema: {type: integer, minimum: 0}}
      responses:
        '200':
          description: The moves
          content:
            application/json:
              schema: {type: object, required: [moves],
                       properties: {moves: {type: array, items: {$ref: '#/components/schemas/Move'}}}}
        '401': {$ref: '#/components/responses/Problem'}
        default: {$ref: '#/components/responses/Problem'}
    post:
      tags: [moves]
      operationId: startMove
      summary: Move a replica to another node or disk
      parameters: [{$ref: '#/components/parameters/idempotencyKey'}]
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              required: [shard, to]
              properties:
                shard: {$ref: '#/components/schemas/ShardId'}
                from: {$ref: '#/components/schemas/NullableId'}
                to: {$ref: '#/components/schemas/Id'}
                from_disk: {type: [integer, 'null'], minimum: 0}
                to_disk: {type: [integer, 'null'], minimum: 0}
      responses:
        '202':
          description: The move is recorded; it may be queued at the stage `intent`
          headers: {Location: {description: URL of the move, schema: {type: string}}}
          content: {application/json: {schema: {$ref: '#/components/schemas/Named'}}}
        '409': {$ref: '#/components/responses/Problem'}
        '422': {$ref: '#/components/responses/Problem'}
        default: {$ref: '#/components/responses/Problem'}
  /v1/admin/moves:pause:
    parameters: [{$ref: '#/components/parameters/timeout'}]
    post:
      tags: [moves]
      operationId: pauseAllMoves
      summary: Pause every move, and start no move, repair or split. The settings stay as they are
      parameters: [{$ref: '#/components/parameters/idempotencyKey'}]
      responses:
        '200':
          description: The new state
          content: {application/json: {schema: {type: object, required: [moves_paused], properties: {moves_paused: {type: boolean}}}}}
        '422': {$ref: '#/components/responses/Problem'}
        default: {$ref: '#/components/responses/Problem'}
  /v1/admin/moves:resume:
    parameters: [{$ref: '#/components/parameters/timeout'}]
    post:
      tags: [moves]
      operationId: resumeAllMoves
      summary: Resume every move, and let new ones start
      parameters: [{$ref: '#/components/parameters/idempotencyKey'}]
      responses:
        '200':
          description: The new state
          content: {application/json: {schema: {type: object, required: [moves_paused], properties: {moves_paused: {type: boolean}}}}}
        '422': {$ref: '#/components/responses/Problem'}
        default: {$ref: '#/components/responses/Problem'}
  /v1/admin/moves/{id}:
    parameters: [{$ref: '#/components/parameters/id'}, {$ref: '#/components/parameters/timeout'}]
    get:
      tags: [moves]
      operationId: getMove
      summary: Get a move
      responses:
        '200': {description: The move, content: {application/json: {schema: {$ref: '#/components/schemas/Move'}}}}
        '404': {$ref: '#/components/responses/Problem'}
        default: {$ref: '#/components/responses/Problem'}
    delete:
      tags: [moves]
      operationId: cancelMove
      summary: Cancel a move whose cutover is not yet committed
      parameters: [{$ref: '#/components/parameters/idempotencyKey'}]
      responses:
        '200': {description: The move is being rolled back, content: {application/json: {schema: {type: object}}}}
        '409': {$ref: '#/components/responses/Problem'}
        default: {$ref: '#/components/responses/Problem'}
  /v1/admin/moves/{id}:pause:
    parameters: [{$ref: '#/components/parameters/id'}, {$ref: '#/components/parameters/timeout'}]
    post:
      tags: [moves]
      operationId: pauseMove
      summary: Pause a move
      parameters: [{$ref: '#/components/parameters/idempotencyKey'}]
      responses:
        '200': {description: Paused, content: {application/json: {schema: {type: object}}}}
        '409': {$ref: '#/components/responses/Problem'}
        default: {$ref: '#/components/responses/Problem'}
  /v1/admin/moves/{id}:resume:
    parameters: [{$ref: '#/components/parameters/id'}, {$ref: '#/components/parameters/timeout'}]
    post:
      tags: [moves]
      operationId: resumeMove
      summary: Resume a paused move
      parameters: [{$ref: '#/components/parameters/idempotencyKey'}]
      responses:
        '200': {description: Resumed, content: {application/json: {schema: {type: object}}}}
        '409': {$ref: '#/components/responses/Problem'}
        default: {$ref: '#/components/responses/Problem'}
  /v1/admin/plan:
    parameters: [{$ref: '#/components/parameters/timeout'}]
    post:
      tags: [moves]
      operationId: makePlan
      summary: Compute and explain a rebalancing plan without executing it
      parameters: [{$ref: '#/components/parameters/idempotencyKey'}]
      responses:
        '200': {description: The plan, content: {application/json: {schema: {$ref: '#/components/schemas/Plan'}}}}
        '401': {$ref: '#/components/responses/Problem'}
        default: {$ref: '#/components/responses/Problem'}
    delete:
      tags: [moves]
      operationId: stopPlan
      summary: Stop the running plan; moves that have started continue
      parameters: [{$ref: '#/components/parameters/idempotencyKey'}]
      responses:
        '200': {description: Stopped, content: {application/json: {schema: {type: object}}}}
        '401': {$ref: '#/components/responses/Problem'}
        default: {$ref: '#/components/responses/Problem'}
  /v1/admin/plan/{id}:execute:
    parameters: [{$ref: '#/components/parameters/id'}, {$ref: '#/components/parameters/timeout'}]
    post:
      tags: [moves]
      operationId: executePlan
      summary: Execute a previously computed plan
      parameters: [{$ref: '#/components/parameters/idempotencyKey'}]
      responses:
        '202': {$ref: '#/components/responses/Accepted'}
        '409': {$ref: '#/components/responses/Problem'}
        default: {$ref: '#/components/responses/Problem'}
components:
  securitySchemes:
    token: {type: http, scheme: bearer, description: Created by `decree token add`; see docs/security.md}
    certificate: {type: mutualTLS, description: A client certificate signed by the cluster CA}
  parameters:
    snapshot:
      name: snapshot
      in: query
      description: >-
        Read as of this snapshot, and renew its TTL. Returns 400 outside its prefix, and 410 with the
        code `snapshot_expired` once it has ended.
      schema: {type: string}
    key:
      name: key
      in: path
      required: true
      description: >-
        The key (1 to 1,024 arbitrary bytes), percent-encoded. It is the rest of the path, so `a/b`
        and `a%2Fb` are the same key. Clients that normalize paths, such as `fetch`, cannot address
        the keys `.` and `..`, and need `%2F` for a key such as `a/../b`; a batch or a scan reaches
        any key. A write with an unescaped `#` returns 400.
      schema: {type: string}
    id: {name: id, in: path, required: true, schema: {$ref: '#/components/schemas/Id'}}
    shard:
      name: id
      in: path
      required: true
      description: 'Shard number, or `placement` for the placement group'
      schema: {type: [integer, string]}
    tokenName:
      name: id
      in: path
      required: true
      description: Token name; starts with a letter or digit
      schema: {type: string, pattern: '^[A-Za-z0-9][A-Za-z0-9._-]{0,63}$'}
    timeout:
      name: timeout
      in: query
      description: Request timeout such as 500ms or 2s; at most 1h
      schema: {type: string, default: 2s}
    ttl: {name: ttl, in: query, description: 'Time to live such as 30s, 1h30m or 7d; at most 36500d. Without it, the put removes the expiry. `keep` keeps the expiry, and a new key gets none', schema: {type: string}}
    consistency:
      name: consistency
      in: query
      description: >-
        With `per_shard`, each shard may show an instant of its own. With `stale`, any replica may
        answer.
      schema: {type: string, enum: [linearizable, per_shard, stale], default: linearizable}
    maxStaleness:
      name: max_staleness
      in: query
      description: >-
        With `consistency=stale`, the maximum age of the data, such as 500ms. Bounding the age
        requires a live quorum. Without this parameter, any replica serves its local data.
      schema: {type: string}
    ifMatch: {name: If-Match, in: header, description: 'Proceed only if the key has one of these versions, or with `*` if it exists. With an Idempotency-Key, only one version is allowed', schema: {type: string}}
    ifNoneMatchWrite:
      name: If-None-Match
      in: header
      description: 'With `*`, write only if the key does not exist'
      schema: {type: string}
    idempotencyKey:
      name: Idempotency-Key
      in: header
      description: >-
        A client-chosen key of 1 to 255 bytes, or that of Python's `OutcomeUnknown`.
        It is scoped to the method and path. For one hour, repeating the request with the same key
        returns the first response without executing it again. A failed condition is remembered;
        429, 503 and 504 are not. Reusing the key for a
        different request returns 422. A shard that cannot store more idempotency keys returns 429.
        Under `/v1/admin/`, only the last 1,000 successful responses of up to 16 KiB are remembered;
        a rejected request is evaluated again, and one that returned 504 may execute again.
      schema: {type: string, minLength: 1, maxLength: 256}
    ifNoneMatchRead: {name: If-None-Match, in: header, description: Return 304 if this is the current version, schema: {type: string}}
    session:
      name: session
      in: query
      schema: {type: string}
      description: >-
        An ID from `POST /v1/sessions`. A write that repeats `session` and `sequence` gets the first
        response and does not run again. Returns 409 with the code `session_expired` if that
        response may be gone. Not with Idempotency-Key, or with several versions in If-Match.
    sequence:
      name: sequence
      in: query
      schema: {type: integer, minimum: 1}
      description: The number of this write in its session. Required with `session`. Another request with the same number in the same shard gets 422
    oldest:
      name: oldest
      in: query
      schema: {type: integer, minimum: 1}
      description: >-
        The lowest sequence number that the client still waits for or may repeat. Earlier responses
        are released. The default is `sequence`, so concurrent writes must set it.
    cluster:
      name: Decree-Cluster
      in: header
      schema: {type: string}
      description: >-
        The expected cluster ID. A node of another cluster returns 421 with the code `wrong_cluster`,
        or 503 while it starts or waits for a restore
  headers:
    Cluster:
      description: >-
        The cluster ID in 16 hexadecimal digits; absent until the node has joined. The header
        `Decree-Store` comes with it if the cluster was restored, as `ID; generation=N`. That is
        `pending` while the node starts or waits for a restore
      schema: {type: string}
    ETag: {description: The version in double quotes, schema: {type: string}}
    ExpiresAt: {description: 'Expiry in Unix milliseconds, if the key has a TTL', schema: {type: integer}}
    Shard:
      description: 'The shard of the key, if known; a range such as `0-63` if the response covers several shards'
      schema: {type: [integer, string]}
    Epoch: {description: The shard epoch known to the responding node; the highest if there are several shards. Absent with `snapshot`, schema: {type: integer}}
    Node: {description: The node that served or rejected the request, schema: {type: integer}}
  responses:
    StoreChanged:
      description: The change is recorded
      content:
        application/json:
          schema: {type: object, required: [attempt], properties: {attempt: {type: integer, description: The attempt that has begun; otherwise 0}}}
    ToTheDashboard:
      description: Redirect to the dashboard; the body lists the main endpoints
      headers: {Location: {description: 'The relative reference `ui/`', schema: {type: string}}}
      content: {text/plain: {schema: {type: string}}}
    NotModified:
      description: Not modified; If-None-Match matches the current version
      headers: {ETag: {$ref: '#/components/headers/ETag'}, Decree-Expires-At: {$ref: '#/components/headers/ExpiresAt'},
                Decree-Shard: {$ref: '#/components/headers/Shard'}, Decree-Epoch: {$ref: '#/components/headers/Epoch'},
                Decree-Node: {$ref: '#/components/headers/Node'}, Decree-Cluster: {$ref: '#/components/headers/Cluster'}}
    Problem:
      description: Error details
      headers: {Retry-After: {description: Seconds to wait; sent with 429 and 503, schema: {type: integer}},
                Allow: {description: Allowed methods; sent with 405, schema: {type: string}},
                Decree-Shard: {$ref: '#/components/headers/Shard'}, Decree-Epoch: {$ref: '#/components/headers/Epoch'},
                Decree-Node: {$ref: '#/components/headers/Node'}, Decree-Cluster: {$ref: '#/components/headers/Cluster'}}
      content: {application/problem+json: {schema: {$ref: '#/components/schemas/Problem'}}}
    PreconditionFailed:
      description: The condition failed; ETag holds the current version
      headers: {ETag: {$ref: '#/components/headers/ETag'},
                Decree-Shard: {$ref: '#/components/headers/Shard'}, Decree-Epoch: {$ref: '#/components/headers/Epoch'},
                Decree-Node: {$ref: '#/components/headers/Node'}, Decree-Cluster: {$ref: '#/components/headers/Cluster'}}
      content: {application/problem+json: {schema: {$ref: '#/components/schemas/Problem'}}}
    Accepted:
      description: With 202, the change proceeds in the background. A dry run gets 200
      content:
        application/json:
          schema:
            type: object
            properties:
              note: {type: string, description: 'For a drain, why no replicas are moving yet; for maintenance, a warning if the node is the only voter of a shard'}
              survives: {type: string, description: 'For a drain or maintenance, the losses that the cluster still survives'}
              warning: {type: string, description: 'Why the request needs `safe` set to false'}
              draining: {type: boolean, description: 'An undrain has ended only the maintenance of a draining node'}
              disk: {$ref: '#/components/schemas/Id'}
  schemas:
    Id: {type: integer, minimum: 0}
    ShardId: {type: [integer, string], description: 'Shard number, or `placement` for the placement group'}
    NullableShardId: {type: [integer, string, 'null']}
    Named: {type: object, required: [id], properties: {id: {$ref: '#/components/schemas/Id'}}}
    NullableId: {type: [integer, 'null'], minimum: 0}
    DisplayText:
      type: string
      description: >-
        The sibling field without the `_text` suffix, worded for display. The wording may change
        between releases, so do not parse it.
    Switch: {type: string, enum: ['on', 'off']}
    Safe: {type: boolean, description: 'Unless it is false, a request gets 409 instead of ending a quorum or the tolerance of the loss of a zone'}
    DryRun: {type: boolean, description: 'Change nothing, and answer 200 with what the cluster would still survive'}
    ErrorCode:
      type: string
      description: For an unknown code, act on `retryable` and `outcome`
      x-extensible-enum: [not_found, precondition_failed, unavailable, outcome_unknown, deadline_exceeded, too_large,
                          invalid_argument, session_expired, shutting_down, conflict, busy, impossible, corruption, io,
                          no_space, wrong_cluster, locked, not_leader, stale_map, cancelled, unauthorized, snapshot_expired,
                          forbidden, no_such_route, method_not_allowed, unsupported_media_type, not_implemented]
    Problem:
      type: object
      required: [title, status, code, retryable, outcome]
      properties:
        type: {type: string}
        title: {type: string}
        status: {type: integer}
        detail: {type: string}
        code: {$ref: '#/components/schemas/ErrorCode'}
        retryable: {type: boolean}
        outcome: {type: string, enum: [not_applied, applied, unknown]}
        op: {type: integer, minimum: 0, description: 'For a batch, the zero-based index of the operation that caused a 412, 413 or 422 when it ran'}
        version: {type: [string, 'null'], description: 'For the 412 of a batch, the current version of the key; null if it does not exist'}
        deleted: {type: integer, minimum: 0, description: 'For a delete by prefix, the number of keys known to be deleted before the failure'}
        session: {type: string, description: 'With the code `session_expired`, a new session to continue in'}
    ScanAnswer:
      type: object
      description: 'A page, or with `count=true` a count. Read only the fields of the answer that you asked for'
      # The request decides which answer comes, but OpenAPI cannot express that. Generators type a
      # field with a default as present, so callers need not tell the two answers apart.
      properties:
        items:
          type: array
          description: Absent with `count=true`
          default: []
          items: &scanItem
            type: object
            required: [version]
            properties:
              key: {type: string}
              key_b64: {type: string, description: Base64; replaces `key` if the key is not valid UTF-8}
              value: {type: string}
              value_b64: {type: string, description: Base64; replaces `value` if the value is not valid UTF-8}
              version: {type: string}
              expires_at: {type: integer, description: 'Expiry in Unix milliseconds, if the key has a TTL'}
        cursor: {type: [string, 'null'], description: Absent with `count=true`, default: null}
        complete: {type: boolean, description: Absent with `count=true`, default: true}
        count: {type: integer, minimum: 0, description: Present only with `count=true`, default: 0}
        range_token: {type: string, description: 'Present only with `range_token=true`. An opaque token for the part of the range that this answer covers'}
      oneOf: [{$ref: '#/components/schemas/ScanPage'}, {$ref: '#/components/schemas/KeyCount'}]
    KeyCount:
      type: object
      required: [count]
      properties:
        count: {type: integer, minimum: 0}
        range_token: {type: string}
    ScanPage:
      type: object
      required: [items, cursor, complete]
      properties:
        items:
          type: array
          items: *scanItem
        cursor: {type: [string, 'null']}
        complete: {type: boolean}
        range_token: {type: string}
    WatchEvent:
      type: object
      description: The `data` of an event; empty for `reset` and `synced`
      properties:
        cursor: {type: string, description: Only for `progress`; the same as its `id`}
        key: {type: string}
        key_b64: {type: string, description: Base64; replaces `key` if the key is not valid UTF-8}
        value: {type: [string, 'null'], description: Null for a delete}
        value_b64: {type: string, description: Base64; replaces `value` if the value is not valid UTF-8}
        version: {type: string}
        expires_at: {type: integer, description: 'For a put, the expiry in Unix milliseconds, if the key has a TTL'}
        expired: {type: boolean, description: 'True for a delete that is an expiry; otherwise absent'}
    Batch:
      type: object
      required: [ops]
      properties: {ops: {type: array, minItems: 0, maxItems: 1000000, items: {$ref: '#/components/schemas/BatchOp'}}}
    BatchOp:
      type: object
      description: >-
        A put requires a value and accepts a TTL. A check writes nothing and requires a condition. A
        get accepts no condition. An add requires a delta, counts an absent key as 0, and keeps the
        expiry unless it has a TTL. A touch requires a TTL and keeps the value; an absent key is a
        failed condition. A check_range accepts only a token, and is a failed condition if a key was
        added, changed or removed in the token's range
      required: [op]
      properties:
        op: {type: string, enum: [put, delete, check, get, add, touch, check_range], description: Case-insensitive}
        key: {type: [string, 'null']}
        key_b64: {type: [string, 'null'], description: Base64; replaces `key` if the key is not valid UTF-8}
        value: {type: [string, 'null']}
        value_b64: {type: [string, 'null'], description: Base64; replaces `value` if the value is not valid UTF-8}
        if_version: {type: [string, integer, 'null'], description: 'Require this version, which may be quoted as in an ETag. 0 requires that the key does not exist, but null is no condition'}
        if_absent: {type: [boolean, 'null'], description: Require that the key does not exist; not allowed with delete or touch}
        ttl: {type: [string, 'null'], description: 'Time to live such as 30s, 1h30m or 7d; at most 36500d. For a touch, `never` removes the expiry. For a put, `keep` keeps the expiry, which is otherwise replaced or removed'}
        ttl_if_new: {type: [string, 'null'], description: 'For an add without a `ttl`: the time to live of a key that was absent. Any other key keeps its expiry'}
        delta: {type: [integer, string, 'null'], description: 'What an add adds: a signed 64-bit integer, or the same as a decimal string'}
        token: {type: [string, 'null'], description: 'For a check_range, the `range_token` of a scan or count. A malformed one returns 400. It grants no access to the range'}
    BatchResults:
      type: object
      required: [results]
      properties:
        results:
          type: array
          items:
            type: object
            required: [version]
            properties:
              version: {type: [string, 'null'], description: 'The version after a write, or found by a check or get. If the key does not exist, "0" for a get and otherwise null. Null for a check_range'}
              value: {type: string, description: 'The value that a get found, or the new value of an add'}
              value_b64: {type: string, description: Base64; replaces `value` if the value is not valid UTF-8}
              created: {type: boolean, description: True if a put created the key}
              deleted: {type: boolean, description: 'True if a delete found its key, and otherwise absent'}
              expires_at: {type: integer, description: 'Expiry in Unix milliseconds, if the key has a TTL'}
    BatchProblem:
      type: object
      required: [title, status, code, retryable, outcome, op, version]
      properties:
        title: {type: string}
        status: {type: integer}
        detail: {type: string}
        code: {$ref: '#/components/schemas/ErrorCode'}
        retryable: {type: boolean}
        outcome: {type: string, enum: [not_applied, applied, unknown]}
        op: {type: integer, minimum: 0, description: Zero-based index of an operation whose condition failed}
        version: {type: [string, 'null'], description: Current version of that key; null if it does not exist or for a check_range}
    Cluster:
      type: object
      required: [cluster_id, leader, nodes_up, nodes_total, shards, replicas, shards_healthy, shards_under_replicated,
                 shards_leaderless, shards_missing_copies, moves_active, rebalance, repair, drain, spread, alarms]
      properties:
        cluster_id: {type: string}
        leader: {$ref: '#/components/schemas/Id'}
        nodes_up: {type: integer}
        nodes_total: {type: integer}
        shards: {type: integer}
        replicas: {type: integer}
        split: {$ref: '#/components/schemas/Switch'}
        root_shards: {type: integer, description: 'Number of shards that the store was created with'}
        shards_sweeping: {type: integer, description: 'Shards whose counters include keys that a split gave away'}
        shards_compacting: {type: integer, description: 'Shards with a replica that still stores such keys'}
        splits_pending: {$ref: '#/components/schemas/PendingSplits'}
        placement_replicas: {type: integer, description: 'Replication target of the placement group'}
        failures_tolerated: {type: integer, description: 'Further voters that every group can lose, or -1 if one cannot write'}
        nodes_degraded: {type: object, additionalProperties: {type: string}, description: 'By node ID, a voter of one of its groups that is behind or on a full disk'}
        shards_healthy: {type: integer}
        shards_unavailable: {type: integer, description: 'Shards whose usable voters are no majority. The first alarm then names them, and the nodes to bring back'}
        shards_under_replicated: {type: integer}
        shards_leaderless: {type: integer}
        shards_missing_copies: {type: integer, description: 'Shards with too few live replicas, counting both voters and learners'}
        shards_diverged: {type: integer, description: 'Shards whose replicas differed at their last comparison, or disagreed with their key count. They are not healthy'}
        shards_zone_majority: {type: integer, description: 'Shards, counting the placement group, in which one zone holds most voters although another placement would avoid that'}
        repairs_pending:
          type: array
          description: Dead nodes and missing or failed disks that still hold replicas
          items:
            type: object
            required: [node, disk, starts_in_s, reason]
            properties:
              node: {$ref: '#/components/schemas/Id'}
              disk: {type: [integer, 'null'], description: Null if the whole node is dead}
              starts_in_s: {type: [integer, 'null'], description: '0 if repair is due; null if it is switched off or paused, its shards have no quorum, or no node can take the replicas'}
              reason: {type: string}
        replicas_stale: {type: integer, description: 'Replicas on restored disks that do not vote until they are replaced'}
        moves_active: {type: integer}
        moves_paused: {type: boolean, description: 'All moves are paused'}
        warnings: {type: array, items: {type: string}, description: 'Risks that need no alarm, such as too few replicas'}
        rebalance: {$ref: '#/components/schemas/Switch'}
        repair: {$ref: '#/components/schemas/Switch'}
        drain: {$ref: '#/components/schemas/Switch'}
        spread: {type: number}
        time: {type: integer, description: 'The time on which a majority of the nodes agrees, in Unix milliseconds'}
        format_level: {type: integer}
        upgrade_due: {type: boolean, description: 'Every node supports a higher format level, so the upgrade can be finalized. That happens after ten minutes, unless `--auto-finalize` is off'}
        backup:
          type: [object, 'null']
          description: Scheduled backups. Null if the placement leader has no `--backup-to`
          required: [location, time, error]
          properties:
            location: {type: string, description: The URL without its parameters}
            time: {type: [integer, 'null'], description: "Time of this cluster's newest backup in Unix milliseconds; null if none is known"}
            error: {type: [string, 'null'], description: Why the last attempt failed; null after a success}
        restore: {$ref: '#/components/schemas/Restore'}
        nodes_awaiting_restore:
          type: array
          description: Live nodes that serve no data because a restore is pending or unfinished
          items: {$ref: '#/components/schemas/Id'}
        alarms:
          type: array
          description: Faults that need an operator, the most urgent first. A mismatch that a move found is cleared when a later move of the shard succeeds, any other by a later comparison
          items:
            type: object
            required: [kind, node, shard, move, reason]
            properties:
              shard: {$ref: '#/components/schemas/NullableShardId'}
              move: {$ref: '#/components/schemas/NullableId'}
              peer: {type: integer, description: 'With `link_down` and `link_slow`, the other end of the link'}
              kind:
                type: string
                x-extensible-enum: [all_shards_majority, all_shards_unmet, backup_prune_failed, backup_stale,
                                    certificate_expiry, clock_skew, copy_repeated, disk_full, disk_slow,
                                    link_down, link_slow, move_slow, move_stalled, node_restored, node_slow,
                                    node_unreachable, node_unsteady, read_only, replica_damaged, replica_stuck,
                                    replicas_differ, shard_limit, shards_unavailable, snapshot_limit, zone_majority]
              limit: {type: string, description: 'For `shard_limit` and `snapshot_limit`, the name of the limit'}
              node: {type: [integer, 'null']}
              reason: {type: string}
              reason_text: {$ref: '#/components/schemas/DisplayText'}
    PendingSplits:
      type: array
      description: Up to eight splits that have a cause but have not started, the soonest first
      items:
        type: object
        required: [shard, starts_in_s, rule, reason]
        properties:
          shard: {type: integer}
          starts_in_s: {type: [integer, 'null'], description: 'Null if `rule` prevents the split'}
          rule: {type: string, description: '`split_pending`, or the name of an obstacle'}
          reason: {type: string}
    Node:
      type: object
      required: [id, name, rpc, http, zone, state, maintained_until, disks, replicas, leaders, bytes, ops_per_s]
      properties:
        id: {$ref: '#/components/schemas/Id'}
        name: {type: string}
        rpc: {type: string}
        http: {type: string}
        admin_http: {type: string, description: Present only if the node has a separate admin address}
        zone: {type: string}
        state: {type: string, x-extensible-enum: [up, suspect, dead, draining, drained, removed]}
        maintained_until: {type: [integer, 'null'], description: End of maintenance in Unix milliseconds}
        disks:
          type: array
          items:
            type: object
            required: [id, path, capacity_bytes, used_bytes, state]
            properties:
              id: {$ref: '#/components/schemas/Id'}
              path: {type: string}
              capacity_bytes: {type: integer}
              used_bytes: {type: integer}
              state: {type: string, x-extensible-enum: [ok, failed, draining, drained, removed]}
              replicas: {type: integer}
              replica_bytes: {type: integer, description: 'Estimated size of its replicas on disk'}
              high: {type: boolean, description: 'It is full or above its high mark'}
        alive: {type: boolean, description: 'It has just reported to the placement leader, whatever its state'}
        draining: {type: boolean, description: 'It is drained or being drained, also while it is down or in maintenance'}
        health: {type: string, x-extensible-enum: [healthy, slow, unsteady]}
        load: {type: [number, 'null'], description: 'Share of the time in which its workers run or wait for a CPU'}
        speed: {type: number, description: 'Relative to the fastest node. It follows the CPU quota, and is otherwise 1, until the node has been a bottleneck'}
        ephemeral: {type: boolean, description: 'The disks of the node do not outlive it. Once removed, it is no longer listed'}
        all_shards: {type: boolean, description: 'The node asks for a voter of every shard'}
        replicas: {type: integer}
        leaders: {type: integer}
        bytes: {type: integer}
        ops_per_s: {type: number}
    NodeItself:
      type: object
      required: [id, version, ready, settings, log, metrics]
      properties:
        id: {$ref: '#/components/schemas/Id'}
        version: {type: string}
        ready: {type: boolean, description: Readiness as reported by /readyz}
        settings: {type: string, description: Startup configuration in the format of `decreed --print-config`; empty for an embedded node}
        log:
          type: array
          description: The last 100 warnings and errors
          items:
            type: object
            required: [time, level, line]
            properties:
              time: {type: integer, description: Unix milliseconds}
              level: {type: string, enum: [warn, error]}
              line: {type: string}
        metrics: {type: string, description: The output of /metrics}
    Shard:
      type: object
      required: [id, hash_start, hash_end, epoch, leader, replicas, keys, bytes, ops_per_s]
      properties:
        id: {$ref: '#/components/schemas/ShardId'}
        hash_start: {type: [string, 'null']}
        hash_end: {type: [string, 'null']}
        depth: {type: [integer, 'null'], description: 'Number of leading bits that its hashes share'}
        sweeping: {type: boolean, description: '`keys` and `bytes` still include keys that a split gave away'}
        compacting: {type: boolean, description: 'A replica still stores such keys'}
        epoch: {type: integer}
        leader: {$ref: '#/components/schemas/NullableId'}
        available: {type: boolean, description: 'Its usable voters are a majority'}
        replicas:
          type: array
          items:
            type: object
            required: [replica, node, disk, role, applied]
            properties:
              replica: {$ref: '#/components/schemas/Id'}
              node: {$ref: '#/components/schemas/Id'}
              disk: {$ref: '#/components/schemas/NullableId'}
              role: {type: string, x-extensible-enum: [voter, learner]}
              state: {type: string, x-extensible-enum: [ok, node_down, not_open, disk_full, behind, unreachable, disk_stalled, damaged], description: 'Whether it can take part in a new write'}
              applied: {type: [integer, 'null']}
        keys: {type: integer}
        bytes: {type: integer}
        ops_per_s: {type: number}
    Move:
      type: object
      required: [id, shard, from, to, from_disk, to_disk, stage, reason, bytes_total, bytes_done, bytes_per_s, eta_s, lag,
                 switch_pause_ms, digest, error, created, finished]
      properties:
        id: {$ref: '#/components/schemas/Id'}
        shard: {$ref: '#/components/schemas/ShardId'}
        from: {$ref: '#/components/schemas/NullableId'}
        to: {$ref: '#/components/schemas/NullableId'}
        from_disk: {$ref: '#/components/schemas/NullableId'}
        to_disk: {$ref: '#/components/schemas/NullableId'}
        kind: {type: string, x-extensible-enum: [move, split]}
        child: {type: [integer, 'null'], description: 'The shard that a split creates'}
        stage:
          type: string
          x-extensible-enum: [intent, add_learner, snapshot, catch_up, verify, seal, activate, publish, clean_up, done, rolled_back]
        reason: {type: string}
        reason_text: {$ref: '#/components/schemas/DisplayText'}
        bytes_total: {type: integer}
        bytes_done: {type: integer}
        bytes_per_s: {type: number}
        eta_s: {type: [number, 'null']}
        lag: {type: [integer, 'null']}
        copies: {type: [integer, 'null'], description: 'Snapshots that a running move has needed under this placement leader; usually 1'}
        write_limit_bytes_per_s: {type: [integer, 'null'], description: 'Set while the move slows the writers of its shard'}
        switch_pause_ms: {type: [number, 'null']}
        digest: {type: [string, 'null']}
        error: {type: [string, 'null']}
        error_text: {type: [string, 'null'], description: '`error` worded for display (see DisplayText); null if `error` is null'}
        created: {type: integer}
        finished: {type: [integer, 'null']}
        paused: {type: boolean}
    Goal: {type: string, x-extensible-enum: [replicas, zones, space, all_shards, leaders, load, balance], description: 'What the action improves'}
    Plan:
      type: object
      required: [id, moves, more, transfers, rejected, rejected_more, bytes, seconds, spread_before, spread_after]
      properties:
        id: {$ref: '#/components/schemas/Id'}
        moves:
          type: array
          description: 'The first 5,000 moves at most; the totals cover the whole plan'
          items:
            type: object
            required: [shard, from, to, from_disk, to_disk, reason, bytes, seconds]
            properties:
              goal: {$ref: '#/components/schemas/Goal'}
              shard: {$ref: '#/components/schemas/ShardId'}
              from: {$ref: '#/components/schemas/NullableId'}
              to: {$ref: '#/components/schemas/NullableId'}
              from_disk: {$ref: '#/components/schemas/NullableId'}
              to_disk: {$ref: '#/components/schemas/NullableId'}
              reason: {type: string}
              reason_text: {$ref: '#/components/schemas/DisplayText'}
              bytes: {type: integer}
              seconds: {type: number}
        nodes: {type: array, items: {$ref: '#/components/schemas/Node'}}
        incomplete: {type: boolean, description: 'The search was cut short, so later plans may find further moves'}
        more: {type: integer, description: Number of moves not listed; executing the plan runs only the listed ones}
        transfers:
          type: array
          description: 'Leader transfers, for maintenance or to balance load or leader counts'
          items:
            type: object
            required: [shard, from, to, reason]
            properties:
              goal: {$ref: '#/components/schemas/Goal'}
              shard: {$ref: '#/components/schemas/ShardId'}
              from: {$ref: '#/components/schemas/Id'}
              to: {$ref: '#/components/schemas/Id'}
              reason: {type: string}
              reason_text: {$ref: '#/components/schemas/DisplayText'}
        rejected:
          type: array
          items:
            type: object
            required: [shard, from, to, rule, reason]
            properties:
              shard: {$ref: '#/components/schemas/ShardId'}
              from: {$ref: '#/components/schemas/NullableId'}
              to: {$ref: '#/components/schemas/NullableId'}
              rule: {type: string}
              reason: {type: string}
              reason_text: {$ref: '#/components/schemas/DisplayText'}
        splits_pending: {$ref: '#/components/schemas/PendingSplits'}
        rejected_more: {type: integer, description: Number of rejections omitted; only the first three per shard are listed}
        bytes: {type: integer}
        seconds: {type: number}
        spread_before: {type: number}
        spread_after: {type: number}
    Decree:
      type: object
      required: [slot, time, kind, shard, move, proposer, reason, outcome]
      properties:
        slot: {type: integer}
        time: {type: integer, description: Unix milliseconds}
        kind:
          type: string
          description: >-
            One of bootstrap, settings, plan_execute, token_set, token_drop; restore_begin, restore_end,
            backups_on, backups_off, shutdown, shutdown_end; node_join, node_update
            (the outcome lists the changes), node_up, node_dead, node_drain, node_drained, format_level,
            node_remove, node_maintain, node_ephemeral; disk_drain, disk_undrain, disk_remove;
            move_ followed by a stage, move_cancel, move_pause,
            move_resume, moves_pause, moves_resume; leader_transfer (by the balancer, a plan or an operator; leader changes
            caused by elections and cutovers are not logged); shard_recovered, shard_lost (after
            unsafe recovery); replicas_differ, replicas_equal (results of a comparison).
        shard: {$ref: '#/components/schemas/NullableShardId'}
        move: {$ref: '#/components/schemas/NullableId'}
        proposer: {$ref: '#/components/schemas/Id'}
        reason: {type: string}
        reason_text: {$ref: '#/components/schemas/DisplayText'}
        outcome: {type: string}
        outcome_text: {$ref: '#/components/schemas/DisplayText'}
    Check:
      type: object
      required: [shard, slot, equal, replicas]
      properties:
        shard: {$ref: '#/components/schemas/ShardId'}
        slot: {type: integer}
        equal: {type: boolean, description: 'The digests are equal. Equal replicas can still have a `key_count_mismatch`'}
        key_count_mismatch:
          type: [object, 'null']
          description: Set if the rows of a replica disagree with its own key count.
          required: [detail, advice]
          properties:
            detail: {type: string, description: The nodes and their numbers}
            advice: {type: string, description: How to recover}
        replicas:
          type: array
          items:
            type: object
            required: [node, replica, digest, problem]
            properties:
              node: {$ref: '#/components/schemas/Id'}
              replica: {$ref: '#/components/schemas/Id'}
              digest: {type: [string, 'null']}
              problem: {type: [string, 'null'], description: 'Why the replica was not queried, or lacked the descriptors or memory to answer'}
              reading: {type: boolean, description: The replica is making progress with its digest. Repeat the request at once to keep waiting for the same slot.}
              keys: {type: [integer, 'null'], description: 'The key count that the replica keeps. Null without a readable digest, in the placement group, and while the shard is `sweeping`'}
              rows: {type: [integer, 'null'], description: 'The keys that it stores, including expired ones that are not yet purged. Null as `keys` is'}
    Compaction:
      type: object
      required: [id, state, shards, replicas_total, replicas_done, replicas_skipped, replicas_failed, bytes_before, bytes_after, problems]
      properties:
        id: {$ref: '#/components/schemas/Id'}
        state: {type: string, x-extensible-enum: [running, finished]}
        shards: {type: integer, description: Number of shards included}
        replicas_total: {type: integer}
        replicas_done: {type: integer}
        replicas_skipped: {type: integer, description: Their node is down or runs a release without compaction}
        replicas_failed: {type: integer}
        bytes_before: {type: integer, description: Size of the tables and unflushed data of the replicas that are done}
        bytes_after: {type: integer}
        problems:
          type: array
          description: The skipped and failed replicas, grouped by node and cause
          items:
            type: object
            required: [node, state, shards, detail]
            properties:
              node: {$ref: '#/components/schemas/Id'}
              state: {type: string, x-extensible-enum: [skipped, failed]}
              shards: {type: array, items: {$ref: '#/components/schemas/ShardId'}}
              detail: {type: string}
    Snapshot:
      type: object
      required: [id, prefix, age_s, ttl_s, owner, memory_bytes, keeps_old_data, nodes]
      properties:
        id: {type: [string, 'null'], description: 'The ID for reads and for the release. Null if the caller may not see it'}
        prefix: {type: string, description: Bytes that are not UTF-8 are replaced}
        age_s: {type: number}
        ttl_s: {type: number}
        owner: {type: [string, 'null'], description: 'The name of the token that took it. Null without a token, or if the caller may not see it'}
        memory_bytes: {type: integer, description: 'On all nodes that answered. Memory that snapshots share counts for each of them'}
        keeps_old_data: {type: boolean, description: 'One of its shards has been written since, so a compaction may not free all space. With `shard`, only that shard counts'}
        nodes: {type: array, description: 'The nodes that hold a part of it. It ends if one of them stops', items: {$ref: '#/components/schemas/Id'}}
    UnansweredNodes:
      type: array
      description: Nodes that are down. Snapshots that only they hold are left out
      items:
        type: object
        required: [node, detail]
        properties:
          node: {$ref: '#/components/schemas/Id'}
          detail: {type: string}
    Restore:
      type: object
      required: [state, attempt, backup, automatic]
      properties:
        state:
          type: string
          description: The nodes refuse clients while it is `pending` or `restoring`
          x-extensible-enum: [none, pending, restoring, done, abandoned]
        attempt: {type: integer, description: Grows with each change of the state}
        backup: {type: string, description: Identifies the backup of the last restore}
        automatic: {type: boolean, description: '`--restore-if-new` has begun that restore'}
    BackupSchedule:
      type: object
      properties:
        location: {type: string, description: The URL without its parameters}
        every_ms: {type: integer}
        time: {type: integer, description: Time of the last scheduled backup in Unix milliseconds; 0 if there was none}
        content: {type: string, description: A digest by which a stop recognizes that nothing has changed since}
    Shutdown:
      type: string
      enum: [none, read_only, saved]
      description: Unless it is none, stopped nodes have ended a quorum and the store refuses writes. With saved, a backup holds all of them.
    Store:
      type: object
      required: [id, generation, restore, shutdown, schedule, settings]
      properties:
        id: {type: string, description: '16 hex digits, which stay the same through every restore'}
        generation: {type: integer, description: Each restore starts a later one}
        restore: {$ref: '#/components/schemas/Restore'}
        shutdown: {$ref: '#/components/schemas/Shutdown'}
        schedule:
          oneOf: [{$ref: '#/components/schemas/BackupSchedule'}, {type: 'null'}]
        settings: {type: string, description: 'The settings as a backup holds them, in base64'}
    Token:
      type: object
      required: [name, role, prefix]
      properties:
        name: {type: string}
        role: {$ref: '#/components/schemas/Role'}
        prefix: {type: string, description: Access is limited to keys with this prefix; empty allows all keys}
        note: {type: string, description: 'Warnings about a change, if any'}
    NewToken:
      type: object
      required: [role, hash]
      properties:
        role: {$ref: '#/components/schemas/Role'}
        prefix: {type: [string, 'null'], maxLength: 1024, description: Limit access to keys with this prefix. An empty one gets 400.}
        hash: {type: string, pattern: '^sha256:[0-9a-f]{64}$', description: SHA-256 of the token text}
    Role: {type: string, enum: [read, write, admin]}
    Settings:
      type: object
      additionalProperties: false
      properties:
        rebalance: {$ref: '#/components/schemas/Switch'}
        repair: {$ref: '#/components/schemas/Switch'}
        drain: {$ref: '#/components/schemas/Switch'}
        replicas: {type: integer, minimum: 1, maximum: 5, description: 'Replication factor; if it is even, one replica is a learner'}
        safe: {type: boolean, writeOnly: true, description: "Unless false, a lower `replicas` that ends the tolerance of a zone's loss is refused"}
        threshold_percent: {type: integer, minimum: 1, maximum: 100}
        disk_high_percent: {type: integer, minimum: 0, maximum: 100, description: 'Replicas leave a disk above this while others have room. It is at least 10. Until it is set, also to 90, replicas stay while 10 GiB are free, and setting 0 restores that'}
        move_rate_bytes_per_s: {type: integer, minimum: 1024, maximum: 1099511627776}
        moves_per_disk: {type: integer, minimum: 1, maximum: 64, description: 'Maximum concurrent moves per disk in each direction. A shard under 64 MiB counts as a fraction of a move, at least 1/16'}
        dead_node_delay_s: {type: integer, minimum: 1}
        switch_wait_ms: {type: integer, minimum: 1, maximum: 10000}
        move_stall_s: {type: integer, minimum: 1}
        leader_zones: {type: array, items: {type: string}, description: 'Zones that leaders prefer. If it is empty, leaders avoid nodes that are far from a quorum. Setting it returns 422 if no node is in a zone'}
        follower_reads: {type: string, enum: ['on', 'off'], description: 'Whether followers answer linearizable reads'}
        split: {type: string, enum: ['on', 'off'], description: 'Whether shards split automatically'}
        split_bytes: {type: integer, minimum: 1024, description: Size above which a shard splits}
        split_ops_per_s: {type: integer, minimum: 100, description: Request rate above which a shard splits}
        move_verify: {type: string, enum: [checksums, full], description: 'How a move verifies its new replica; full reads every row again'}
