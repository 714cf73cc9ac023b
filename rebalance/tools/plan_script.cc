#include "rebalance/tools/plan_script.h"

#include <boost/json.hpp>
#include <stdexcept>

namespace decree::rebalance {
namespace {

namespace json = boost::json;

// An offending value for an error message, truncated if long.
std::string InputExcerpt(const json::value& value) {
  constexpr std::size_t kMaxExcerptBytes = 64;
  const std::string text = json::serialize(value);
  return text.size() <= kMaxExcerptBytes ? text : text.substr(0, kMaxExcerptBytes) + "...";
}

// A description that makes no sense, in words for its author.
struct BadInput : std::runtime_error {
  using std::runtime_error::runtime_error;
};

const json::value* Field(const json::object& from, const char* name) {
  return from.if_contains(name);
}

template <class Number>
Number NumberOr(const json::object& from, const char* name, Number otherwise) {
  const json::value* value = Field(from, name);
  if (!value) return otherwise;
  boost::system::error_code error;
  const Number number = value->to_number<Number>(error);
  if (error) throw BadInput("invalid number " + InputExcerpt(*value) + " for \"" + name + "\"");
  return number;
}

const json::object& Object(const json::value& value, const char* what) {
  if (!value.is_object()) throw BadInput(std::string(what) + " must be an object");
  return value.get_object();
}

std::string ReadZone(const json::object& from) {
  const json::value* zone = Field(from, "zone");
  return zone && zone->is_string() ? std::string(zone->get_string()) : "";
}

NodeShape ReadNode(const json::value& value) {
  const json::object& from = Object(value, "a node");
  NodeShape node;
  node.zone = ReadZone(from);
  const json::value* disks = Field(from, "disks");
  if (!disks || !disks->is_array() || disks->get_array().empty()) {
    throw BadInput("a node needs \"disks\": a list of capacities in bytes");
  }
  for (const json::value& disk : disks->get_array()) {
    boost::system::error_code error;
    node.disk_bytes.push_back(disk.to_number<std::uint64_t>(error));
    if (error) throw BadInput("a disk must be a capacity in bytes, found " + InputExcerpt(disk));
  }
  return node;
}

ShardShape ReadShard(const json::value& value) {
  const json::object& from = Object(value, "a shard");
  return {NumberOr<std::uint64_t>(from, "bytes", 0), NumberOr<double>(from, "ops_per_s", 0)};
}

template <class Shape, class Read>
std::vector<Shape> ReadList(const json::object& from, const char* name, Read read) {
  const json::value* list = Field(from, name);
  if (!list || !list->is_array() || list->get_array().empty()) {
    throw BadInput(std::string("\"") + name + "\" must be a non-empty array");
  }
  std::vector<Shape> shapes;
  for (const json::value& value : list->get_array()) {
    const Shape shape = read(value);
    const auto count = NumberOr<std::uint32_t>(value.get_object(), "count", 1);
    if (count > kMostShapes - shapes.size()) {
      throw BadInput(std::string("too many \"") + name + "\"; the limit is " +
                     std::to_string(kMostShapes));
    }
    shapes.insert(shapes.end(), count, shape);
  }
  if (shapes.empty()) throw BadInput(std::string("\"") + name + "\" has a total count of 0");
  return shapes;
}

NodeId ReadNodeId(const json::value& value) {
  boost::system::error_code error;
  const NodeId id{value.to_number<std::uint32_t>(error)};
  if (error) throw BadInput("the event requires a node id, found " + InputExcerpt(value));
  return id;
}

PlanEvent ReadNodeEvent(const std::string& what, NodeId node) {
  if (what == "kill") return {what, [node](PlanSim& sim) { return sim.Kill(node); }};
  if (what == "return") return {what, [node](PlanSim& sim) { return sim.Return(node); }};
  if (what == "drain") return {what, [node](PlanSim& sim) { return sim.SetDraining(node, true); }};
  if (what == "undrain") {
    return {what, [node](PlanSim& sim) { return sim.SetDraining(node, false); }};
  }
  throw BadInput("unknown event \"" + what + "\"; see --help");
}

PlanEvent ReadChange(const std::string& what, const json::value& value) {
  const json::object& from = Object(value, what.c_str());
  const NodeId node{NumberOr<std::uint32_t>(from, "node", 0)};
  if (what == "add_disk") {
    const auto bytes = NumberOr<std::uint64_t>(from, "bytes", 0);
    return {what, [node, bytes](PlanSim& sim) { return sim.AddDisk(node, bytes); }};
  }
  if (what == "fail_disk") {
    const auto disk = NumberOr<std::uint32_t>(from, "disk", 0);
    return {what, [node, disk](PlanSim& sim) { return sim.FailDisk(node, disk); }};
  }
  std::string zone = ReadZone(from);
  return {what, [node, zone](PlanSim& sim) { return sim.SetZone(node, zone); }};
}

PlanEvent ReadEvent(const json::value& event) {
  const json::object& named = Object(event, "an event");
  if (named.size() != 1) throw BadInput("an event must have exactly one field");
  const std::string what(named.begin()->key());
  const json::value& value = named.begin()->value();
  if (what == "add_node") {
    return {what, [node = ReadNode(value)](PlanSim& sim) -> Status {
              const Result<NodeId> added = sim.AddNode(node);
              return added ? Status() : Status(added.error());
            }};
  }
  if (what == "resize") {
    const ShardId shard{NumberOr<std::uint32_t>(Object(value, "resize"), "shard", 0)};
    return {what,
            [shard, shape = ReadShard(value)](PlanSim& sim) { return sim.Resize(shard, shape); }};
  }
  if (what == "replicas") {
    const auto replicas = NumberOr<std::uint32_t>(named, "replicas", 3);
    return {what, [replicas](PlanSim& sim) { return sim.SetReplicas(replicas); }};
  }
  if (what == "add_disk" || what == "fail_disk" || what == "zone") return ReadChange(what, value);
  return ReadNodeEvent(what, ReadNodeId(value));
}

PlanScript Read(const json::value& value) {
  const json::object& described = Object(value, "the description");
  PlanScript script;
  script.replicas = NumberOr<std::uint32_t>(described, "replicas", 3);
  if (const json::value* spread = Field(described, "spread")) {
    if (!spread->is_bool()) throw BadInput("\"spread\" must be true or false");
    script.spread = spread->get_bool();
  }
  script.nodes = ReadList<NodeShape>(described, "nodes", ReadNode);
  script.shards = ReadList<ShardShape>(described, "shards", ReadShard);
  const json::value* events = Field(described, "events");
  if (!events) return script;
  if (!events->is_array()) throw BadInput("\"events\" must be an array");
  for (const json::value& event : events->get_array()) script.events.push_back(ReadEvent(event));
  return script;
}

}  // namespace

Result<PlanScript> ReadPlanScript(std::string_view text) {
  boost::system::error_code bad;
  const json::value value = json::parse(text, bad);
  if (bad) return Error(Errc::kInvalidArgument, "invalid JSON: " + bad.message());
  try {
    return Read(value);
  } catch (const BadInput& error) {
    return Error(Errc::kInvalidArgument, error.what());
  }
}

Result<PlanSim> Begin(const PlanScript& script) {
  if (script.spread) return PlanSim::MakeSpread(script.replicas, script.nodes, script.shards);
  Result<PlanSim> sim = PlanSim::Make(script.replicas, script.nodes.front(), script.shards);
  for (std::size_t i = 1; sim && i < script.nodes.size(); ++i) {
    const Result<NodeId> added = sim->AddNode(script.nodes[i]);
    if (!added) return added.error();
  }
  return sim;
}

}  // namespace decree::rebalance
