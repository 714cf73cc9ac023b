openapi: 3.1.0
info:
  title: Decree
  version: 1.0.0
  summary: A sharded key-value store with live shard moves
  description: >-
    Any node answers any request. A version is a number, strictly increasing in its shard and never used again; versions
    are JSON strings, ids JSON numbers. Every error is application/problem+json. GET is answered for HEAD, too, without
    the body. A request waits for an election or a switch to end, within its timeout. Whatever GET answers below
    `/v1/admin/` has an ETag: with it in If-None-Match, what is still the same is 304. A node that was given tokens or a CA
    answers 401 to whoever shows neither a token nor a certificate, and 403 to what a token does not allow: GET wants the role
    `read`, changes of keys `write`, other changes `admin`; a token may be limited to keys that begin with a prefix.
    Where administration has an address of its own (`decreed --admin-http`), `/v1/admin/...`, `/metrics` and the dashboard are
    404 at the other one, and so are keys there; the code is `no_such_route`.
  license: {name: Apache-2.0, identifier: Apache-2.0}
servers:
  - {url: 'http://127.0.0.1:4780', description: the default of decreed --http}
security: [{}, {token: []}, {certificate: []}]
tags:
  - {name: data, description: Keys and values}
  - {name: node, description: The node that answers}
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
        - {$ref: '#/components/parameters/ifNoneMatchRead'}
        - {$ref: '#/components/parameters/ifMatch'}
      responses:
        '200':
          description: The value, byte for byte
          headers: {ETag: {$ref: '#/components/headers/ETag'}, Decree-Expires-At: {$ref: '#/components/headers/ExpiresAt'},
                    Decree-Shard: {$ref: '#/components/headers/Shard'}, Decree-Epoch: {$ref: '#/components/headers/Epoch'},
                    Decree-Node: {$ref: '#/components/headers/Node'}}
          content: {application/octet-stream: {schema: {type: string, format: binary}}}
        '304': {$ref: '#/components/responses/NotModified'}
        '412': {$ref: '#/components/responses/PreconditionFailed'}
        default: {$ref: '#/components/responses/Problem'}
    put:
      tags: [data]
      operationId: putKey
      summary: Write a value of up to 1 MiB
      parameters:
        - {$ref: '#/components/parameters/ttl'}
        - {$ref: '#/components/parameters/ifMatch'}
        - {$ref: '#/components/parameters/ifNoneMatchWrite'}
        - {$ref: '#/components/parameters/idempotencyKey'}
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
        '201': {description: Created, headers: *written}
        '411': {$ref: '#/components/responses/Problem'}
        '412': {$ref: '#/components/responses/PreconditionFailed'}
        '413': {$ref: '#/components/responses/Problem'}
        '422': {$ref: '#/components/responses/Problem'}
        default: {$ref: '#/components/responses/Problem'}
    delete:
      tags: [data]
      operationId: deleteKey
      summary: Delete a key
      parameters:
        - {$ref: '#/components/parameters/ifMatch'}
        - {$ref: '#/components/parameters/idempotencyKey'}
      responses:
        '204':
          description: It is gone, whether or not it existed
          headers: {Decree-Shard: {$ref: '#/components/headers/Shard'}, Decree-Epoch: {$ref: '#/components/headers/Epoch'},
                    Decree-Node: {$ref: '#/components/headers/Node'}}
        '412': {$ref: '#/components/responses/PreconditionFailed'}
        '422': {$ref: '#/components/responses/Problem'}
        default: {$ref: '#/components/responses/Problem'}
  /v1/kv:
    get:
      tags: [data]
      operationId: scan
      summary: Keys and values in key order, over all shards
      description: >-
        The rows of one shard are as they were at one moment, those of different shards and pages each at their own. A page
        may be shorter than its limit; only `complete` says that nothing follows. With `Accept-Encoding: gzip` pages of 1 KiB or
        more come compressed.
      parameters:
        - {name: prefix, in: query, description: only keys that start with it, schema: {type: string}}
        - {name: start, in: query, description: only keys from this one on, schema: {type: string}}
        - {name: end, in: query, description: only keys below this one, schema: {type: string}}
        - {name: limit, in: query, description: at most 10000 come at once, schema: {type: integer, minimum: 1, default: 1000}}
        - {name: cursor, in: query, description: 'of an earlier page, with the same parameters', schema: {type: string}}
        - {name: keys_only, in: query, description: leave the values out, schema: {type: boolean, default: false}}
        - {$ref: '#/components/parameters/consistency'}
        - {$ref: '#/components/parameters/maxStaleness'}
        - {$ref: '#/components/parameters/timeout'}
      responses:
        '200':
          description: A page. With a whole `{tag}` in the prefix it is of one shard
          headers: {Decree-Shard: {$ref: '#/components/headers/Shard'}, Decree-Epoch: {$ref: '#/components/headers/Epoch'},
                    Decree-Node: {$ref: '#/components/headers/Node'}}
          content: {application/json: {schema: {$ref: '#/components/schemas/ScanPage'}}}
        default: {$ref: '#/components/responses/Problem'}
  /v1/batch:
    post:
      tags: [data]
      operationId: batch
      summary: 'Several writes of one shard, all of them or none'
      description: >-
        Every condition is about the keys as they are before the batch; if one is false, nothing is done. The keys must be of one
        shard, which one `{tag}` in all of them makes sure of, and none may be written twice. The operations have up to 2 MiB
        together, the body up to 4 MiB.
      parameters:
        - {$ref: '#/components/parameters/timeout'}
        - {$ref: '#/components/parameters/idempotencyKey'}
      requestBody:
        required: true
        content: {application/json: {schema: {$ref: '#/components/schemas/Batch'}}}
      responses:
        '200':
          description: All of it is done; a result for each operation
          headers: {Decree-Shard: {$ref: '#/components/headers/Shard'}, Decree-Epoch: {$ref: '#/components/headers/Epoch'},
                    Decree-Node: {$ref: '#/components/headers/Node'}}
          content: {application/json: {schema: {$ref: '#/components/schemas/BatchResults'}}}
        '400': {$ref: '#/components/responses/Problem'}
        '411': {$ref: '#/components/responses/Problem'}
        '412':
          description: A condition is false; nothing is done
          headers: {Decree-Shard: {$ref: '#/components/headers/Shard'}, Decree-Epoch: {$ref: '#/components/headers/Epoch'},
                    Decree-Node: {$ref: '#/components/headers/Node'}}
          content: {application/problem+json: {schema: {$ref: '#/components/schemas/BatchProblem'}}}
        '413': {$ref: '#/components/responses/Problem'}
        '422': {$ref: '#/components/responses/Problem'}
        default: {$ref: '#/components/responses/Problem'}
  /v1/watch:
    get:
      tags: [data]
      operationId: watch
      summary: 'What is written, as server-sent events'
      description: >-
        Every put and delete of keys with the prefix comes at least once, in the order of its shard: `event: put` or `delete`, `data` as
        in WatchEvent, and an `id`. A key that expires is deleted, a batch is an event a key. The answer begins when whatever is written
        from then on is sure to be seen, which may take up to 10 seconds or `timeout`. After a broken connection, `Last-Event-ID` goes on from there at any node; if the store no longer has what
        was written since (ten minutes, 16 MiB a shard), one `event: reset` says so, and the events after it are whole again. A comment comes
        at least every 5 seconds, with a later `id` where nothing is written.
      parameters:
        - name: prefix
          in: query
          schema: {type: string}
          description: 'Only keys that start with it; with a whole `{tag}` in it one shard is asked'
        - name: Last-Event-ID
          in: header
          schema: {type: string}
          description: The id of the last event that was seen
        - {name: timeout, in: query, description: how long it may take to begin, schema: {type: string, default: 10s}}
      responses:
        '200':
          description: Events until the client goes or the node stops
          headers: {Decree-Shard: {$ref: '#/components/headers/Shard'}, Decree-Epoch: {$ref: '#/components/headers/Epoch'},
                    Decree-Node: {$ref: '#/components/headers/Node'}}
          content: {text/event-stream: {schema: {$ref: '#/components/schemas/WatchEvent'}}}
        '400': {$ref: '#/components/responses/Problem'}
        default: {$ref: '#/components/responses/Problem'}
  /livez:
    get:
      tags: [node]
      operationId: getLive
      security: []
      summary: Whether the process answers
      responses:
        '200': {description: It does, content: {text/plain: {schema: {type: string}}}}
  /readyz:
    get:
      tags: [node]
      operationId: getReady
      security: []
      summary: Whether the node serves
      responses:
        '200': {description: It does, content: {text/plain: {schema: {type: string}}}}
        '503': {$ref: '#/components/responses/Problem'}
  /version:
    get:
      tags: [node]
      operationId: getVersion
      summary: What runs here
      responses:
        '200':
          description: Program and version
          content:
            application/json:
              schema: {type: object, required: [program, version],
                       properties: {program: {type: string}, version: {type: string}}}
  /metrics:
    get:
      tags: [node]
      operationId: getMetrics
      summary: Prometheus text
      responses:
        '200': {description: The metrics, content: {text/plain: {schema: {type: string}}}}
  /openapi.json:
    get:
      tags: [node]
      operationId: getOpenApi
      summary: This description
      responses:
        '200': {description: OpenAPI 3.1, content: {application/json: {schema: {type: object}}}}
  /:
    get:
      tags: [node]
      operationId: getRoot
      security: []
      summary: Where everything is
      responses:
        '308': {$ref: '#/components/responses/ToTheDashboard'}
  /ui:
    get:
      tags: [node]
      operationId: getUiRedirect
      security: []
      summary: The way to the dashboard
      responses:
        '308': {$ref: '#/components/responses/ToTheDashboard'}
  /ui/:
    get:
      tags: [node]
      operationId: getUi
      security: []
      summary: The dashboard
      parameters: [{$ref: '#/components/parameters/ifNoneMatchRead'}]
      responses:
        '200':
          description: A page that asks this node for everything else
          headers: {ETag: {$ref: '#/components/headers/ETag'}}
          content: {text/html: {schema: {type: string}}}
        '304': {description: It still has the version of If-None-Match}
  /ui/{file}:
    parameters:
      - {name: file, in: path, required: true, description: such as `main.js`, schema: {type: string}}
      - {$ref: '#/components/parameters/ifNoneMatchRead'}
    get:
      tags: [node]
      operationId: getUiFile
      security: []
      summary: 'Its styles, scripts and images'
      responses:
        '200':
          description: The file
          headers: {ETag: {$ref: '#/components/headers/ETag'}}
          content: {text/javascript: {schema: {type: string}}, text/css: {schema: {type: string}},
                    image/svg+xml: {schema: {type: string}}}
        '304': {description: It still has the version of If-None-Match}
        '404': {$ref: '#/components/responses/Problem'}
  /v1/admin/cluster:
    get:
      tags: [cluster]
      operationId: getCluster
      summary: The cluster at a glance
      parameters: [{$ref: '#/components/parameters/timeout'}]
      responses:
        '200': {description: Figures, content: {application/json: {schema: {$ref: '#/components/schemas/Cluster'}}}}
        default: {$ref: '#/components/responses/Problem'}
  /v1/admin/events:
    get:
      tags: [cluster]
      operationId: getEvents
      summary: 'How the cluster is, as server-sent events, for whoever looks on'
      description: >-
        Once a second, each of these is sent whose answer has changed: `cluster`, `nodes`, `placement`, `moves` (the last three that ended, and
        those under way), `shards` (less often where there are many), `decrees` (the last 500, then the new ones), with what `/v1/admin/...`
        answers as `data`, and `metrics`, the part of `/metrics` that tells how long requests take, as a JSON string. `event: round` ends each
        round; its `problem` is there if something could not be asked. Over HTTP only.
      responses:
        '200':
          description: Events until the client goes, the node stops or its tokens change
          content: {text/event-stream: {schema: {type: string}}}
        default: {$ref: '#/components/responses/Problem'}
  /v1/admin/nodes:
    get:
      tags: [cluster]
      operationId: getNodes
      summary: All nodes and their disks
      parameters: [{$ref: '#/components/parameters/timeout'}]
      responses:
        '200':
          description: The nodes
          content:
            application/json:
              schema: {type: object, required: [nodes],
                       properties: {nodes: {type: array, items: {$ref: '#/components/schemas/Node'}}}}
        default: {$ref: '#/components/responses/Problem'}
  /v1/admin/nodes/{id}:inspect:
    parameters: [{$ref: '#/components/parameters/id'}, {$ref: '#/components/parameters/timeout'}]
    get:
      tags: [cluster]
      operationId: inspectNode
      summary: What a node tells of itself, whichever node is asked
      responses:
        '200': {description: The node, content: {application/json: {schema: {$ref: '#/components/schemas/NodeItself'}}}}
        default: {$ref: '#/components/responses/Problem'}
  /v1/admin/nodes/{id}:drain:
    parameters: [{$ref: '#/components/parameters/id'}, {$ref: '#/components/parameters/timeout'}]
    post:
      tags: [cluster]
      operationId: drainNode
      summary: 'Take all replicas off a node; with for_s: its leaderships only, for that long'
      parameters: [{$ref: '#/components/parameters/idempotencyKey'}]
      requestBody:
        content: {application/json: {schema: {type: object, properties: {for_s: {type: integer, minimum: 1}}}}}
      responses:
        '202': {$ref: '#/components/responses/Accepted'}
        '422': {$ref: '#/components/responses/Problem'}
        default: {$ref: '#/components/responses/Problem'}
  /v1/admin/nodes/{id}:undrain:
    parameters: [{$ref: '#/components/parameters/id'}, {$ref: '#/components/parameters/timeout'}]
    post:
      tags: [cluster]
      operationId: undrainNode
      summary: End a drain or a maintenance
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
      summary: Take a drained or dead node out of the cluster
      parameters: [{$ref: '#/components/parameters/idempotencyKey'}]
      responses:
        '202': {$ref: '#/components/responses/Accepted'}
        '422': {$ref: '#/components/responses/Problem'}
        default: {$ref: '#/components/responses/Problem'}
  /v1/admin/shards:
    get:
      tags: [cluster]
      operationId: getShards
      summary: All shards and their replicas
      parameters: [{$ref: '#/components/parameters/timeout'}]
      responses:
        '200':
          description: The shards
          content:
            application/json:
              schema: {type: object, required: [shards],
                       properties: {shards: {type: array, items: {$ref: '#/components/schemas/Shard'}}}}
        default: {$ref: '#/components/responses/Problem'}
  /v1/admin/shards/{id}:
    parameters: [{$ref: '#/components/parameters/shard'}, {$ref: '#/components/parameters/timeout'}]
    get:
      tags: [cluster]
      operationId: getShard
      summary: One shard
      responses:
        '200': {description: The shard, content: {application/json: {schema: {$ref: '#/components/schemas/Shard'}}}}
        default: {$ref: '#/components/responses/Problem'}
  /v1/admin/shards/{id}:transfer-leader:
    parameters: [{$ref: '#/components/parameters/shard'}, {$ref: '#/components/parameters/timeout'}]
    post:
      tags: [cluster]
      operationId: transferLeader
      summary: Hand the leadership of a shard to another voter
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
      summary: Compare the digests of all replicas at one slot
      parameters: [{$ref: '#/components/parameters/idempotencyKey'}]
      responses:
        '200': {description: What they say, content: {application/json: {schema: {$ref: '#/components/schemas/Check'}}}}
        default: {$ref: '#/components/responses/Problem'}
  /v1/admin/placement:
    get:
      tags: [cluster]
      operationId: getPlacement
      summary: The group that decides where shards live
      parameters: [{$ref: '#/components/parameters/timeout'}]
      responses:
        '200': {description: As a shard, content: {application/json: {schema: {$ref: '#/components/schemas/Shard'}}}}
        default: {$ref: '#/components/responses/Problem'}
  /v1/admin/settings:
    parameters: [{$ref: '#/components/parameters/timeout'}]
    get:
      tags: [cluster]
      operationId: getSettings
      summary: The settings
      responses:
        '200': {description: All of them, content: {application/json: {schema: {$ref: '#/components/schemas/Settings'}}}}
        default: {$ref: '#/components/responses/Problem'}
    patch:
      tags: [cluster]
      operationId: patchSettings
      summary: Change some settings
      requestBody:
        required: true
        content: {application/json: {schema: {$ref: '#/components/schemas/Settings'}}}
      responses:
        '200': {description: All of them, content: {application/json: {schema: {$ref: '#/components/schemas/Settings'}}}}
        '400': {$ref: '#/components/responses/Problem'}
        default: {$ref: '#/components/responses/Problem'}
  /v1/admin/tokens:
    get:
      tags: [cluster]
      operationId: getTokens
      summary: Whom all nodes know by a token that was set here
      description: Wants the role `admin`. Those that a node reads from its `--auth-file` are not among them.
      parameters: [{$ref: '#/components/parameters/timeout'}]
      responses:
        '200':
          description: 'Names, and what each allows'
          content:
            application/json:
              schema: {type: object, required: [tokens],
                       properties: {tokens: {type: array, items: {$ref: '#/components/schemas/Token'}}}}
        default: {$ref: '#/components/responses/Problem'}
  /v1/admin/tokens/{id}:
    parameters: [{$ref: '#/components/parameters/tokenName'}, {$ref: '#/components/parameters/timeout'}]
    put:
      tags: [cluster]
      operationId: putToken
      summary: Have all nodes take a token
      description: >-
        Whoever makes it keeps it, and sends its hash: `decree token add` does both. The answer comes once all nodes that live know
        of it, or says in its `note` which may not. There are up to 1,000.
      requestBody:
        required: true
        content: {application/json: {schema: {$ref: '#/components/schemas/NewToken'}}}
      responses:
        '200': {description: Replaced; the one before counts no more, content: {application/json: {schema: {$ref: '#/components/schemas/Token'}}}}
        '201': {description: Created, content: {application/json: {schema: {$ref: '#/components/schemas/Token'}}}}
        '400': {$ref: '#/components/responses/Problem'}
        '409': {$ref: '#/components/responses/Problem'}
        '422': {$ref: '#/components/responses/Problem'}
        default: {$ref: '#/components/responses/Problem'}
    delete:
      tags: [cluster]
      operationId: deleteToken
      summary: Take a token back
      description: The answer comes once no node that lives takes it any more, or says in its `note` which may.
      parameters: [{$ref: '#/components/parameters/idempotencyKey'}]
      responses:
        '200':
          description: It is gone
          content:
            application/json:
              schema: {type: object, required: [name], properties: {name: {type: string}, note: {type: string}}}
        '404': {$ref: '#/components/responses/Problem'}
        default: {$ref: '#/components/responses/Problem'}
  /v1/admin/decrees:
    get:
      tags: [cluster]
      operationId: getDecrees
      summary: The placement decrees, in order
      parameters:
        - {name: from, in: query, description: first slot, schema: {type: integer, minimum: 0, default: 0}}
        - {name: last, in: query, description: 'only so many, the newest', schema: {type: integer, minimum: 0}}
        - {name: limit, in: query, description: at most 10000 slots come at once, schema: {type: integer, minimum: 0}}
        - {$ref: '#/components/parameters/timeout'}
      responses:
        '200':
          description: The decrees
          content:
            application/json:
              schema: {type: object, required: [decrees],
                       properties: {decrees: {type: array, items: {$ref: '#/components/schemas/Decree'}}}}
        default: {$ref: '#/components/responses/Problem'}
  /v1/admin/moves:
    parameters: [{$ref: '#/components/parameters/timeout'}]
    get:
      tags: [moves]
      operationId: getMoves
      summary: 'The moves, the last 10,000'
      parameters:
        - {name: ended, in: query, description: 'of those that have ended only so many, the last to end', schema: {type: integer, minimum: 0}}
      responses:
        '200':
          description: The moves
          content:
            application/json:
              schema: {type: object, required: [moves],
                       properties: {moves: {type: array, items: {$ref: '#/components/schemas/Move'}}}}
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
                from: {$ref: '#/components/schemas/Id'}
                to: {$ref: '#/components/schemas/Id'}
                from_disk: {type: integer, minimum: 0}
                to_disk: {type: integer, minimum: 0}
      responses:
        '202':
          description: It is decided; at `intent` it may wait for its turn
          headers: {Location: {description: where to look at it, schema: {type: string}}}
          content: {application/json: {schema: {$ref: '#/components/schemas/Named'}}}
        '409': {$ref: '#/components/responses/Problem'}
        '422': {$ref: '#/components/responses/Problem'}
        default: {$ref: '#/components/responses/Problem'}
  /v1/admin/moves/{id}:
    parameters: [{$ref: '#/components/parameters/id'}, {$ref: '#/components/parameters/timeout'}]
    get:
      tags: [moves]
      operationId: getMove
      summary: One move
      responses:
        '200': {description: The move, content: {application/json: {schema: {$ref: '#/components/schemas/Move'}}}}
        default: {$ref: '#/components/responses/Problem'}
    delete:
      tags: [moves]
      operationId: cancelMove
      summary: Cancel a move, as long as its switch is not decided
      parameters: [{$ref: '#/components/parameters/idempotencyKey'}]
      responses:
        '200': {description: It goes back, content: {application/json: {schema: {type: object}}}}
        '409': {$ref: '#/components/responses/Problem'}
        default: {$ref: '#/components/responses/Problem'}
  /v1/admin/moves/{id}:pause:
    parameters: [{$ref: '#/components/parameters/id'}, {$ref: '#/components/parameters/timeout'}]
    post:
      tags: [moves]
      operationId: pauseMove
      summary: Let a move rest
      parameters: [{$ref: '#/components/parameters/idempotencyKey'}]
      responses:
        '200': {description: It rests, content: {application/json: {schema: {type: object}}}}
        '409': {$ref: '#/components/responses/Problem'}
        default: {$ref: '#/components/responses/Problem'}
  /v1/admin/moves/{id}:resume:
    parameters: [{$ref: '#/components/parameters/id'}, {$ref: '#/components/parameters/timeout'}]
    post:
      tags: [moves]
      operationId: resumeMove
      summary: Let a move go on
      parameters: [{$ref: '#/components/parameters/idempotencyKey'}]
      responses:
        '200': {description: It goes on, content: {application/json: {schema: {type: object}}}}
        '409': {$ref: '#/components/responses/Problem'}
        default: {$ref: '#/components/responses/Problem'}
  /v1/admin/plan:
    parameters: [{$ref: '#/components/parameters/timeout'}]
    post:
      tags: [moves]
      operationId: makePlan
      summary: 'What the balancer would do, and why, and why not; nothing is done'
      parameters: [{$ref: '#/components/parameters/idempotencyKey'}]
      responses:
        '200': {description: The plan, content: {application/json: {schema: {$ref: '#/components/schemas/Plan'}}}}
        default: {$ref: '#/components/responses/Problem'}
    delete:
      tags: [moves]
      operationId: stopPlan
      summary: Start no more moves of the plan that runs
      parameters: [{$ref: '#/components/parameters/idempotencyKey'}]
      responses:
        '200': {description: It has ended, content: {application/json: {schema: {type: object}}}}
        default: {$ref: '#/components/responses/Problem'}
  /v1/admin/plan/{id}:execute:
    parameters: [{$ref: '#/components/parameters/id'}, {$ref: '#/components/parameters/timeout'}]
    post:
      tags: [moves]
      operationId: executePlan
      summary: Run a plan as it was shown
      parameters: [{$ref: '#/components/parameters/idempotencyKey'}]
      responses:
        '202': {$ref: '#/components/responses/Accepted'}
        '409': {$ref: '#/components/responses/Problem'}
        default: {$ref: '#/components/responses/Problem'}
components:
  securitySchemes:
    token: {type: http, scheme: bearer, description: 'Made by `decree token add`; see server/SECURITY.md'}
    certificate: {type: mutualTLS, description: Signed by the CA of the nodes}
  parameters:
    key:
      name: key
      in: path
      required: true
      description: 'One percent-encoded segment: any 1 to 1,024 bytes'
      schema: {type: string}
    id: {name: id, in: path, required: true, schema: {$ref: '#/components/schemas/Id'}}
    shard:
      name: id
      in: path
      required: true
      description: its number, or `placement` for the group that decides where shards live
      schema: {type: string}
    tokenName:
      name: id
      in: path
      required: true
      description: its name, which begins with a letter or digit
      schema: {type: string, pattern: '^[A-Za-z0-9][A-Za-z0-9._-]{0,63}$'}
    timeout:
      name: timeout
      in: query
      description: how long the request may wait, such as 500ms, 2s, up to 1h
      schema: {type: string, default: 2s}
    ttl: {name: ttl, in: query, description: 'gone after this, such as 30s', schema: {type: string}}
    consistency:
      name: consistency
      in: query
      schema: {type: string, enum: [linearizable, stale], default: linearizable}
    maxStaleness:
      name: max_staleness
      in: query
      description: >-
        With stale, such as 500ms: how old at most what is read may be. Only a majority knows what is new, so such a read
        needs one; without this any replica answers from what it has.
      schema: {type: string}
    ifMatch: {name: If-Match, in: header, description: only if it has this version, schema: {type: string}}
    ifNoneMatchWrite:
      name: If-None-Match
      in: header
      description: '`*`: only if there is no such key'
      schema: {type: string}
    idempotencyKey:
      name: Idempotency-Key
      in: header
      description: >-
        1 to 255 bytes of the client's choice, for this method and path. The same request with the same key gets the first answer
        for an hour, and nothing runs twice; a false condition is an answer, 429, 503 and 504 are none. Another request with the key
        is 422. A shard that can remember no more keys says 429. Below `/v1/admin/` only what was accepted is remembered, the last
        1,000 answers of up to 16 KiB; a refused request is looked at anew, and one that was answered 504 may run again.
      schema: {type: string, minLength: 1, maxLength: 255}
    ifNoneMatchRead: {name: If-None-Match, in: header, description: 'unless it has this version', schema: {type: string}}
  headers:
    ETag: {description: the version in quotes, schema: {type: string}}
    ExpiresAt: {description: 'milliseconds since 1970, of a key with a ttl', schema: {type: integer}}
    Shard:
      description: 'the shard of the key, once it is known; `0-63` where several have a part in the answer'
      schema: {type: [integer, string]}
    Epoch: {description: 'its epoch, as the node that answered knows it; of several the highest', schema: {type: integer}}
    Node: {description: 'the node that served it, or refused it', schema: {type: integer}}
  responses:
    ToTheDashboard:
      description: Where everything is; a browser goes on to the dashboard
      headers: {Location: {description: /ui/, schema: {type: string}}}
      content: {text/plain: {schema: {type: string}}}
    NotModified:
      description: It still has the version of If-None-Match
      headers: {ETag: {$ref: '#/components/headers/ETag'}, Decree-Expires-At: {$ref: '#/components/headers/ExpiresAt'},
                Decree-Shard: {$ref: '#/components/headers/Shard'}, Decree-Epoch: {$ref: '#/components/headers/Epoch'},
                Decree-Node: {$ref: '#/components/headers/Node'}}
    Problem:
      description: What is wrong
      headers: {Retry-After: {description: 'seconds, of 429 and 503', schema: {type: integer}},
                Allow: {description: 'of 405: the methods that there are', schema: {type: string}},
                Decree-Shard: {$ref: '#/components/headers/Shard'}, Decree-Epoch: {$ref: '#/components/headers/Epoch'},
                Decree-Node: {$ref: '#/components/headers/Node'}}
      content: {application/problem+json: {schema: {$ref: '#/components/schemas/Problem'}}}
    PreconditionFailed:
      description: The condition is false; the present version is in ETag
      headers: {ETag: {$ref: '#/components/headers/ETag'},
                Decree-Shard: {$ref: '#/components/headers/Shard'}, Decree-Epoch: {$ref: '#/components/headers/Epoch'},
                Decree-Node: {$ref: '#/components/headers/Node'}}
      content: {application/problem+json: {schema: {$ref: '#/components/schemas/Problem'}}}
    Accepted:
      description: It is decided and will be done
      content:
        application/json:
          schema: {type: object, properties: {note: {type: string, description: 'of a drain: why nothing moves yet'}}}
  schemas:
    Id: {type: integer, minimum: 0}
    ShardId: {type: [integer, string], description: 'a number; `placement` for the group that places the others'}
    NullableShardId: {type: [integer, string, 'null']}
    Named: {type: object, required: [id], properties: {id: {$ref: '#/components/schemas/Id'}}}
    NullableId: {type: [integer, 'null'], minimum: 0}
    Switch: {type: string, enum: ['on', 'off']}
    Problem:
      type: object
      required: [title, status, code, retryable, outcome]
      properties:
        type: {type: string}
        title: {type: string}
        status: {type: integer}
        detail: {type: string}
        code: {type: string}
        retryable: {type: boolean}
        outcome: {type: string, enum: [not_applied, applied, unknown]}
    ScanPage:
      type: object
      required: [items, cursor, complete]
      properties:
        items:
          type: array
          items:
            type: object
            required: [version]
            properties:
              key: {type: string}
              key_b64: {type: string, description: 'instead of key, when that is no UTF-8'}
              value: {type: string}
              value_b64: {type: string, description: 'instead of value, when that is no UTF-8'}
              version: {type: string}
        cursor: {type: [string, 'null']}
        complete: {type: boolean}
    WatchEvent:
      type: object
      description: '`data` of an event; that of `reset` is empty'
      properties:
        key: {type: string}
        key_b64: {type: string, description: 'instead of key, when that is no UTF-8'}
        value: {type: [string, 'null'], description: null after a delete}
        value_b64: {type: string, description: 'instead of value, when that is no UTF-8'}
        version: {type: string}
    Batch:
      type: object
      required: [ops]
      properties: {ops: {type: array, minItems: 1, maxItems: 512, items: {$ref: '#/components/schemas/BatchOp'}}}
    BatchOp:
      type: object
      description: A put has a value and perhaps a ttl; a check changes nothing and needs a condition
      required: [op]
      properties:
        op: {type: string, enum: [put, delete, check]}
        key: {type: string}
        key_b64: {type: string, description: 'instead of key, when that is no UTF-8'}
        value: {type: string}
        value_b64: {type: string, description: 'instead of value, when that is no UTF-8'}
        if_version: {type: [string, integer], description: only if the key has this version; 0 is that of a key that is not there}
        if_absent: {type: boolean, description: 'only if there is no such key; not with a delete', default: false}
        ttl: {type: string, description: 'gone after this, such as 30s'}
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
              version: {type: [string, 'null'], description: 'after a write, or as a check found it; null: of what is not there'}
              created: {type: boolean, description: 'of a put: there was no such key'}
              expires_at: {type: integer, description: 'milliseconds since 1970, with a ttl'}
    BatchProblem:
      type: object
      required: [title, status, code, retryable, outcome, op, version]
      properties:
        title: {type: string}
        status: {type: integer}
        detail: {type: string}
        code: {type: string}
        retryable: {type: boolean}
        outcome: {type: string, enum: [not_applied, applied, unknown]}
        op: {type: integer, minimum: 0, description: 'the first operation whose condition is false, counted from 0'}
        version: {type: [string, 'null'], description: 'that its key has; null: there is no such key'}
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
        shards_healthy: {type: integer}
        shards_under_replicated: {type: integer}
        shards_leaderless: {type: integer}
        shards_missing_copies: {type: integer, description: 'fewer live copies than wanted, those without a vote counted too'}
        moves_active: {type: integer}
        rebalance: {$ref: '#/components/schemas/Switch'}
        repair: {$ref: '#/components/schemas/Switch'}
        drain: {$ref: '#/components/schemas/Switch'}
        spread: {type: number}
        alarms:
          type: array
          description: moves without progress, and copies whose digests differed, until a later move of the shard succeeds
          items:
            type: object
            required: [shard, move, reason]
            properties:
              shard: {$ref: '#/components/schemas/ShardId'}
              move: {$ref: '#/components/schemas/Id'}
              reason: {type: string}
    Node:
      type: object
      required: [id, name, rpc, http, zone, state, maintained_until, disks, replicas, leaders, bytes, ops_per_s]
      properties:
        id: {$ref: '#/components/schemas/Id'}
        name: {type: string}
        rpc: {type: string}
        http: {type: string}
        admin_http: {type: string, description: 'only of a node whose administration has an address of its own'}
        zone: {type: string}
        state: {type: string, enum: [up, suspect, dead, draining, drained, removed]}
        maintained_until: {type: [integer, 'null'], description: 'until then it is under maintenance; milliseconds since 1970'}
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
              state: {type: string, enum: [ok, failed]}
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
        ready: {type: boolean, description: 'as /readyz has it'}
        settings: {type: string, description: 'as it was started with them, and as `decreed --print-config` shows them; empty: they are those of a program'}
        log:
          type: array
          description: Its last 100 warnings and errors
          items:
            type: object
            required: [time, level, line]
            properties:
              time: {type: integer, description: milliseconds since 1970}
              level: {type: string, enum: [warn, error]}
              line: {type: string}
        metrics: {type: string, description: as /metrics has them}
    Shard:
      type: object
      required: [id, hash_start, hash_end, epoch, leader, replicas, keys, bytes, ops_per_s]
      properties:
        id: {$ref: '#/components/schemas/ShardId'}
        hash_start: {type: [string, 'null']}
        hash_end: {type: [string, 'null']}
        epoch: {type: integer}
        leader: {$ref: '#/components/schemas/NullableId'}
        replicas:
          type: array
          items:
            type: object
            required: [replica, node, disk, role, applied]
            properties:
              replica: {$ref: '#/components/schemas/Id'}
              node: {$ref: '#/components/schemas/Id'}
              disk: {$ref: '#/components/schemas/NullableId'}
              role: {type: string, enum: [voter, learner]}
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
        stage:
          type: string
          enum: [intent, add_learner, snapshot, catch_up, verify, seal, activate, publish, clean_up, done, rolled_back]
        reason: {type: string}
        bytes_total: {type: integer}
        bytes_done: {type: integer}
        bytes_per_s: {type: number}
        eta_s: {type: [number, 'null']}
        lag: {type: [integer, 'null']}
        switch_pause_ms: {type: [number, 'null']}
        digest: {type: [string, 'null']}
        error: {type: [string, 'null']}
        created: {type: integer}
        finished: {type: [integer, 'null']}
    Plan:
      type: object
      required: [id, moves, more, transfers, rejected, rejected_more, bytes, seconds, spread_before, spread_after]
      properties:
        id: {$ref: '#/components/schemas/Id'}
        moves:
          type: array
          description: At most 5,000, the first; the figures are those of the whole plan
          items:
            type: object
            required: [shard, from, to, from_disk, to_disk, reason, bytes, seconds]
            properties:
              shard: {$ref: '#/components/schemas/ShardId'}
              from: {$ref: '#/components/schemas/NullableId'}
              to: {$ref: '#/components/schemas/NullableId'}
              from_disk: {$ref: '#/components/schemas/NullableId'}
              to_disk: {$ref: '#/components/schemas/NullableId'}
              reason: {type: string}
              bytes: {type: integer}
              seconds: {type: number}
        more: {type: integer, description: 'Moves that follow those listed; executing the plan runs the listed ones'}
        transfers:
          type: array
          description: 'Leaderships that are handed over, for load or maintenance or to even out their number'
          items:
            type: object
            required: [shard, from, to, reason]
            properties:
              shard: {$ref: '#/components/schemas/ShardId'}
              from: {$ref: '#/components/schemas/Id'}
              to: {$ref: '#/components/schemas/Id'}
              reason: {type: string}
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
        rejected_more: {type: integer, description: 'Reasons left out: a shard is explained by its first three'}
        bytes: {type: integer}
        seconds: {type: number}
        spread_before: {type: number}
        spread_after: {type: number}
    Decree:
      type: object
      required: [slot, time, kind, shard, move, proposer, reason, outcome]
      properties:
        slot: {type: integer}
        time: {type: integer, description: milliseconds since 1970}
        kind:
          type: string
          description: >-
            bootstrap, settings, plan_execute; node_join, node_update (the outcome says what changed), node_up, node_dead, node_drain,
            node_drained, node_remove, node_maintain; move_ and a stage, move_cancel, move_pause, move_resume; leader_transfer, by the
            balancer, a plan or an operator (elections and switches are not in the log); shard_recovered, where a person gave up a majority
        shard: {$ref: '#/components/schemas/NullableShardId'}
        move: {$ref: '#/components/schemas/NullableId'}
        proposer: {$ref: '#/components/schemas/Id'}
        reason: {type: string}
        outcome: {type: string}
    Check:
      type: object
      required: [shard, slot, equal, replicas]
      properties:
        shard: {$ref: '#/components/schemas/ShardId'}
        slot: {type: integer}
        equal: {type: boolean}
        replicas:
          type: array
          items:
            type: object
            required: [node, replica, digest, problem]
            properties:
              node: {$ref: '#/components/schemas/Id'}
              replica: {$ref: '#/components/schemas/Id'}
              digest: {type: [string, 'null']}
              problem: {type: [string, 'null'], description: why it was not asked}
    Token:
      type: object
      required: [name, role, prefix]
      properties:
        name: {type: string}
        role: {$ref: '#/components/schemas/Role'}
        prefix: {type: string, description: 'it reaches only keys that begin so; empty: all'}
        note: {type: string, description: 'of a change: what else there is to know'}
    NewToken:
      type: object
      required: [role, hash]
      properties:
        role: {$ref: '#/components/schemas/Role'}
        prefix: {type: string, maxLength: 1024, default: ''}
        hash: {type: string, pattern: '^sha256:[0-9a-f]{64}$', description: SHA-256 of the token as it is shown}
    Role: {type: string, enum: [read, write, admin]}
    Settings:
      type: object
      additionalProperties: false
      properties:
        rebalance: {$ref: '#/components/schemas/Switch'}
        repair: {$ref: '#/components/schemas/Switch'}
        drain: {$ref: '#/components/schemas/Switch'}
        replicas: {type: integer, minimum: 1, maximum: 5, description: 'of an even number one has no vote'}
        threshold_percent: {type: integer, minimum: 1, maximum: 100}
        move_rate_bytes_per_s: {type: integer, minimum: 1024, maximum: 1099511627776}
        moves_per_disk: {type: integer, minimum: 1, maximum: 64, description: 'to a disk, and from it; a shard below 64 MiB counts in part, a tiny one as a sixteenth'}
        dead_node_delay_s: {type: integer, minimum: 1}
        switch_wait_ms: {type: integer, minimum: 1, maximum: 10000}
        move_stall_s: {type: integer, minimum: 1}
