# Three Decree nodes, without TLS or authentication. Their ports are published on loopback only.
#   docker compose up -d          starts them
#   docker compose up -d node4    adds a fourth
#   docker compose --profile grow down --volumes    removes all nodes and their data
# DECREE_BOOTSTRAP_EXPECT forms the cluster, so no node needs --init.
x-node: &node
  image: decree-node  # node1 builds it
  pull_policy: never
  stop_grace_period: 45s

x-settings: &settings
  DECREE_INSECURE: "true"  # any container on this file's network has full access
  DECREE_JOIN: node1:4740,node2:4740,node3:4740
  DECREE_SHARDS: "16"  # so that a small store has replicas to move; omit it in production
  DECREE_MEMORY: 512MiB

services:
  node1:
    <<: *node
    build: .
    environment:
      <<: *settings
      DECREE_BOOTSTRAP_EXPECT: "3"
      DECREE_NAME: node1
      DECREE_ADVERTISE: node1:4740
      DECREE_ADVERTISE_HTTP: localhost:4780
    ports: ["127.0.0.1:4740:4740", "127.0.0.1:4780:4780"]
    volumes: ["node1:/var/lib/decree"]
  node2:
    <<: *node
    environment:
      <<: *settings
      DECREE_BOOTSTRAP_EXPECT: "3"
      DECREE_NAME: node2
      DECREE_ADVERTISE: node2:4740
      DECREE_ADVERTISE_HTTP: localhost:4781
    ports: ["127.0.0.1:4741:4740", "127.0.0.1:4781:4780"]
    volumes: ["node2:/var/lib/decree"]
  node3:
    <<: *node
    environment:
      <<: *settings
      DECREE_BOOTSTRAP_EXPECT: "3"
      DECREE_NAME: node3
      DECREE_ADVERTISE: node3:4740
      DECREE_ADVERTISE_HTTP: localhost:4782
    ports: ["127.0.0.1:4742:4740", "127.0.0.1:4782:4780"]
    volumes: ["node3:/var/lib/decree"]
  node4:
    <<: *node
    profiles: [grow]
    environment:
      <<: *settings
      DECREE_NAME: node4
      DECREE_ADVERTISE: node4:4740
      DECREE_ADVERTISE_HTTP: localhost:4783
    ports: ["127.0.0.1:4743:4740", "127.0.0.1:4783:4780"]
    volumes: ["node4:/var/lib/decree"]

volumes:
  node1:
  node2:
  node3:
  node4:
