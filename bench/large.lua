-- The load of large.py for wrk. Arguments: put, get, mixed or scan; the number of keys; a seed.
local kind, keys
local values = {}

function init(args)
  kind, keys = args[1], tonumber(args[2])
  math.randomseed(tonumber(args[3]))
  for i = 1, 4096 do
    local bytes = {}
    for j = 1, 256 do bytes[j] = math.random(0, 255) end
    values[i] = string.char(unpack(bytes))
  end
end

function request()
  local key = string.format("key%010d", math.random(0, keys - 1))
  if kind == "scan" then return wrk.format("GET", "/v1/kv?limit=50&start=" .. key) end
  if kind == "put" or (kind == "mixed" and math.random(2) == 1) then
    return wrk.format("PUT", "/v1/kv/" .. key, nil, values[math.random(#values)])
  end
  return wrk.format("GET", "/v1/kv/" .. key)
end

function done(summary)
  local errors = summary.errors
  io.write(string.format("\n%d %f %d\n", summary.requests, summary.duration / 1e6,
    errors.connect + errors.read + errors.write + errors.status + errors.timeout))
end
