#!/bin/sh
# Decree with curl: http.sh http://127.0.0.1:4780
set -eu
url=${1:-http://127.0.0.1:4780}

# The key is one percent-encoded path segment and the value is the raw body. A new key returns 201.
curl --fail -sS -X PUT --data-binary 'apple' "$url/v1/kv/fruit%2F1"
curl --fail -sS "$url/v1/kv/fruit%2F1"; echo

# Conditional writes: create if absent, then compare-and-swap. A failed condition returns 412.
curl -sS -o /dev/null -w '%{http_code}\n' -X PUT -H 'If-None-Match: *' --data-binary 'pear' \
  "$url/v1/kv/fruit%2F1"
version=$(curl --fail -sS -o /dev/null -D - "$url/v1/kv/fruit%2F1" |
  tr -d '\r' | sed -n 's/^ETag: //p')
curl --fail -sS -X PUT -H "If-Match: $version" --data-binary 'plum' "$url/v1/kv/fruit%2F1"

# This key expires after 30 seconds.
curl --fail -sS -o /dev/null -D - -X PUT --data-binary 'here' "$url/v1/kv/presence?ttl=30s" |
  tr -d '\r' | sed -n 's/^Decree-Expires-At: /expires at /p'

# A write retried with the same Idempotency-Key gets the first response and does not run again.
for attempt in first second; do
  curl --fail -sS -o /dev/null -w "$attempt: %{http_code}\n" -X PUT -H 'Idempotency-Key: order-7' \
    --data-binary 'paid' "$url/v1/kv/payment?ttl=30s"
done

# Scan a prefix in key order across all shards. Pass "cursor" to get the next page.
curl --fail -sS "$url/v1/kv?prefix=fruit/&limit=10"; echo

# An atomic batch. The shared {tag} keeps its keys in one shard.
curl --fail -sS --data-binary '{"ops":[
  {"op":"put","key":"{order 7}/state","value":"paid"},
  {"op":"check","key":"{order 7}/cancelled","if_absent":true}]}' "$url/v1/batch"; echo

curl --fail -sS -X DELETE "$url/v1/kv/fruit%2F1"
curl -sS -o /dev/null -w '%{http_code}\n' "$url/v1/kv/fruit%2F1"

# Cluster status.
curl --fail -sS "$url/v1/admin/cluster"; echo
