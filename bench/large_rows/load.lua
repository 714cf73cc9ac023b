-- A load for wrk. Arguments: put, timed-put, prepared-put, get, mixed, scan, transfer, counters,
-- counter-N, get-every-N, etcd-put, etcd-get, etcd-transfer or a fixed URL path; the number of
-- keys; the size of a value; a seed. WRK_ADDRESSES may name one HOST:PORT per thread.
local kind, keys, stride
local values, prepared = {}, {}

local next_address, threads = (os.getenv("WRK_ADDRESSES") or ""):gmatch("([^,]+):(%d+)"), 0
function setup(thread)
  local host, port = next_address()
  if host then thread.addr = wrk.lookup(host, port)[1] end
  thread:set("thread_number", threads)
  threads = threads + 1
end

-- Prints the successful requests of each Unix second when the next one begins.
local second, successes = os.time(), 0
local function count_response(status)
  local now = os.time()
  if now ~= second then
    io.write(string.format("second %d %d\n", second, successes))
    second, successes = now, 0
  end
  if status < 300 then successes = successes + 1 end
end

local ALPHABET = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/"
local function digit(group, shift)
  return ALPHABET:byte(bit.band(bit.rshift(group, shift), 63) + 1)
end

local function base64(text)
  local groups = {}
  for at = 1, #text, 3 do
    local a, b, c = text:byte(at, at + 2)
    local group = a * 65536 + (b or 0) * 256 + (c or 0)
    groups[#groups + 1] = string.char(digit(group, 18), digit(group, 12),
      b and digit(group, 6) or 61, c and digit(group, 0) or 61)
  end
  return table.concat(groups)
end

function init(args)
  kind, keys = args[1], tonumber(args[2])
  stride = tonumber(kind:match("^get%-every%-(%d+)$")) or 1
  math.randomseed(tonumber(args[4]) + thread_number)
  -- Formatting each request only once leaves wrk the CPU time for thousands of connections.
  for i = 1, kind == "prepared-put" and keys or 0 do
    prepared[i] = wrk.format("PUT", "/v1/kv/k" .. i - 1, nil, ("x"):rep(tonumber(args[3])))
  end
  -- wrk parses responses only if this function exists, which would slow the other loads.
  if kind == "timed-put" then kind, response = "put", count_response end
  if kind ~= "put" and kind ~= "mixed" and kind ~= "etcd-put" then return end
  for i = 1, math.ceil(2^20 / tonumber(args[3])) do
    local bytes = {}
    for j = 1, tonumber(args[3]) do bytes[j] = string.char(math.random(0, 255)) end
    values[i] = kind == "etcd-put" and base64(table.concat(bytes)) or table.concat(bytes)
  end
end

-- etcd cannot add, so its transaction only writes both accounts, without reading or comparing.
local function transfer()
  local from = math.random(0, keys - 1)
  local to = (from + math.random(keys - 1)) % keys
  if kind == "transfer" then
    local add = '{"op":"add","key":"account%d","delta":%d}'
    return wrk.format("POST", "/v1/batch", nil,
      '{"ops":[' .. add:format(from, -1) .. "," .. add:format(to, 1) .. "]}")
  end
  local put = '{"request_put":{"key":"%s","value":"MTAwMA=="}}'
  return wrk.format("POST", "/v3/kv/txn", nil, '{"success":[' ..
    put:format(base64("account" .. from)) .. "," .. put:format(base64("account" .. to)) .. "]}")
end

-- A record, and an add to a random counter or to the one that the kind names.
local function counted_record()
  local counter = kind == "counters" and "counter" .. math.random(keys) or kind
  return wrk.format("POST", "/v1/batch", nil, string.format(
    '{"ops":[{"op":"put","key":"record%d","value":"v"},{"op":"add","key":"%s","delta":1}]}',
    math.random(keys), counter))
end

function request()
  if kind == "prepared-put" then return prepared[math.random(keys)] end
  if kind:sub(1, 7) == "counter" then return counted_record() end
  if kind == "transfer" or kind == "etcd-transfer" then return transfer() end
  if kind:sub(1, 1) == "/" then return wrk.format("GET", kind) end
  local key = string.format("key%010d", stride * math.random(0, keys - 1))
  if kind == "etcd-get" then
    return wrk.format("POST", "/v3/kv/range", nil, string.format('{"key":"%s"}', base64(key)))
  end
  if kind == "etcd-put" then
    return wrk.format("POST", "/v3/kv/put", nil,
      string.format('{"key":"%s","value":"%s"}', base64(key), values[math.random(#values)]))
  end
  if kind == "scan" then return wrk.format("GET", "/v1/kv?limit=50&start=" .. key) end
  if kind == "put" or (kind == "mixed" and math.random(2) == 1) then
    return wrk.format("PUT", "/v1/kv/" .. key, nil, values[math.random(#values)])
  end
  return wrk.format("GET", "/v1/kv/" .. key)
end

function done(summary, latency)
  local errors = summary.errors
  io.write(string.format("\ntotal %d %f %d %d %d %d\n", summary.requests, summary.duration / 1e6,
    errors.status, errors.connect + errors.read + errors.write + errors.timeout,
    latency:percentile(50), latency:percentile(99)))
end
