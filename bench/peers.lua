-- The load of overload.py for wrk. Each thread sends the requests of one file to one address, in
-- random order: PEERS_PLACES is "HOST PORT FILE;HOST PORT FILE...", and a line of a file is method,
-- target and body, with tabs between them.
local places = {}
for host, port, file in os.getenv("PEERS_PLACES"):gmatch("([^; ]+) (%d+) ([^;]+)") do
  places[#places + 1] = {host = host, port = port, file = file}
end

local threads = 0
function setup(thread)
  local place = places[threads % #places + 1]
  threads = threads + 1
  thread.addr = wrk.lookup(place.host, place.port)[1]
  thread:set("file", place.file)
  thread:set("seed", threads)
end

local requests = {}
function init()
  math.randomseed(seed)
  for line in io.lines(file) do
    local method, target, body = line:match("^(%S+)\t(%S+)\t(.*)$")
    requests[#requests + 1] = wrk.format(method, target, nil, body ~= "" and body or nil)
  end
end

function request()
  return requests[math.random(#requests)]
end

function done(summary, latency)
  local errors = summary.errors
  io.write(string.format(
    '\n{"ops":%d,"seconds":%f,"p50_ms":%f,"p99_ms":%f,"failed":%d}\n', summary.requests,
    summary.duration / 1e6, latency:percentile(50) / 1e3, latency:percentile(99) / 1e3,
    errors.connect + errors.read + errors.write + errors.status + errors.timeout))
end
