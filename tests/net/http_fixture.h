// The REST door over a real socket, with a small store behind it.
#pragma once

#include <gtest/gtest.h>

#include <algorithm>
#include <charconv>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "kv/api/shard_map.h"
#include "kv/routing/key_scan.h"
#include "server/net/auth/guard.h"
#include "server/net/http/http_connection.h"
#include "server/net/http/http_listener.h"
#include "server/net/runtime.h"
#include "tests/net/fake_door.h"
#include "tests/net/raw_socket.h"

namespace decree::net {

// One answer as it came over the wire.
struct Answer {
  int status = 0;
  std::string head;  // status line and fields
  std::string body;

  std::optional<std::string> Field(const std::string& name) const {
    const std::size_t at = head.find("\r\n" + name + ": ");
    if (at == std::string::npos) return std::nullopt;
    const std::size_t begin = at + name.size() + 4;
    return head.substr(begin, head.find("\r\n", begin) - begin);
  }
};

// Takes the first answer off the front; nullopt: not whole yet.
inline std::optional<Answer> TakeAnswer(std::string& bytes, bool to_head = false) {
  const std::size_t end = bytes.find("\r\n\r\n");
  if (end == std::string::npos) return std::nullopt;
  Answer answer;
  answer.head = bytes.substr(0, end + 2);
  answer.status = std::stoi(answer.head.substr(9, 3));
  const auto length = answer.Field("Content-Length");
  const std::size_t size = length && !to_head ? std::stoul(*length) : 0;
  if (bytes.size() < end + 4 + size) return std::nullopt;
  answer.body = bytes.substr(end + 4, size);
  bytes.erase(0, end + 4 + size);
  return answer;
}

// Keys with versions, as one shard would hold them. Reads and writes take a turn of the loop.
class SmallStore {
 public:
  OperationResult Run(const Operation& operation) {
    std::lock_guard lock(mutex_);
    last = operation;
    OperationResult result;
    if (place_known) {
      result.shard = ShardId{11};
      result.epoch = Epoch{3};
      result.node = NodeId{2};
    }
    if (forced != Errc::kOk) {
      result.code = forced;
      return result;
    }
    if (operation.kind == OperationKind::kScanRange) {
      Scan(*operation.range, &result);
      return result;
    }
    if (operation.kind == OperationKind::kCount || operation.kind == OperationKind::kDeleteRange) {
      const std::vector<ScanRow> rows = RowsIn(*operation.range);
      result.count = rows.size();
      if (operation.kind == OperationKind::kCount) return result;
      for (const ScanRow& row : rows) rows_.erase(row.key);
      return result;
    }
    if (operation.kind == OperationKind::kBatch) {
      Batch(operation.ops, &result);
      return result;
    }
    const auto found = rows_.find(operation.key);
    const std::uint64_t current = found == rows_.end() ? 0 : found->second.version;
    if (operation.kind == OperationKind::kGet) {
      if (current == 0) {
        result.code = Errc::kNotFound;
      } else {
        result.read = found->second;
      }
      return result;
    }
    Write(operation, current, &result.command);
    return result;
  }

  void Put(const std::string& key, const std::string& value) {
    std::lock_guard lock(mutex_);
    rows_[key] = {value, ++version_, 0};
  }

  Errc forced = Errc::kOk;
  bool place_known = true;
  Operation last;

 private:
  // As a Router would answer, over the eight shards that FakeDoor speaks of.
  void Scan(const KeyRange& range, OperationResult* result) {
    const bool one = NamesOneShard(range.prefix);
    result->shard = one ? ShardOf(range.prefix, 8) : ShardId{0};
    result->last_shard = one ? *result->shard : ShardId{7};
    ScanResult& page = result->scan;
    page.rows = RowsIn(range);
    page.complete = page.rows.size() <= range.limit;
    if (!page.complete) page.rows.resize(range.limit);
  }
  std::vector<ScanRow> RowsIn(const KeyRange& range) const {
    std::vector<ScanRow> rows;
    for (const auto& [key, row] : rows_) {
      if (!key.starts_with(range.prefix) || key < range.start) continue;
      if (!range.end.empty() && key >= range.end) continue;
      const bool seen = range.reverse ? key >= range.after : key <= range.after;
      if (seen && !range.after.empty()) continue;
      rows.push_back({key, row.value, row.version, row.expires_at_ms});
    }
    if (range.reverse) std::ranges::reverse(rows);
    return rows;
  }
  static bool Holds(const Condition& condition, std::uint64_t current) {
    return condition.kind == ConditionKind::kNone ||
           (condition.kind == ConditionKind::kAbsent && current == 0) ||
           (condition.kind == ConditionKind::kPresent && current != 0) ||
           (condition.kind == ConditionKind::kVersionIs && current == condition.version);
  }
  void Batch(const std::vector<BatchOp>& ops, OperationResult* result) {
    CommandResult& command = result->command;
    for (const BatchOp& op : ops) {
      const auto found = rows_.find(op.key);
      const std::uint64_t current = found == rows_.end() ? 0 : found->second.version;
      if (!Holds(op.condition, current)) {
        result->code = command.code = Errc::kPreconditionFailed;
        command.version = current;
        return;
      }
      command.ops.push_back({current, false, 0});
      command.values.push_back(current == 0 ? "" : found->second.value);
    }
    for (std::size_t i = 0; i < ops.size(); ++i) {
      if (!Writes(ops[i].kind)) continue;
      Operation write;
      write.kind = ops[i].kind == BatchOpKind::kPut ? OperationKind::kPut : OperationKind::kDelete;
      write.key = ops[i].key;
      write.value = ops[i].value;
      write.ttl_ms = ops[i].ttl_ms;
      CommandResult done;
      Write(write, command.ops[i].version, &done);
      command.ops[i] = {done.version, done.created, done.expires_at_ms};
    }
  }
  void Write(const Operation& operation, std::uint64_t current, CommandResult* result) {
    result->version = current;
    if (!Holds(operation.condition, current)) {
      result->code = Errc::kPreconditionFailed;
      return;
    }
    result->created = (operation.kind == OperationKind::kPut) == (current == 0);
    if (operation.kind == OperationKind::kDelete) {
      rows_.erase(operation.key);
      return;
    }
    result->version = ++version_;
    result->expires_at_ms = operation.ttl_ms == 0 ? 0 : 1'000'000 + operation.ttl_ms;
    rows_[operation.key] = {operation.value, result->version, result->expires_at_ms};
  }

  std::mutex mutex_;
  std::map<std::string, ReadResult> rows_;
  std::uint64_t version_ = 0;
};

class HttpTest : public testing::Test {
 protected:
  HttpTest() : runtime_({.workers = 2}) {
    door.on_operate = [this](std::size_t worker, Operation operation, OperationCallback done) {
      runtime_.executor(worker).Post([this, operation = std::move(operation),
                                      done = std::move(done)] { done(store.Run(operation)); });
    };
    runtime_.Start();
  }
  ~HttpTest() override { runtime_.Stop(); }

  // Opened at the first use, so that a test may change door and tuning before.
  std::uint16_t port() {
    if (!listener_) {
      listener_ = std::make_unique<HttpListener>(runtime_, door, LogSink{}, tuning);
      port_ = AddPort(HttpPart::kAll);
      listener_->Start();
    }
    return port_;
  }
  // Keys and administration apart: port() is the one of keys.
  void OpenApart() {
    listener_ = std::make_unique<HttpListener>(runtime_, door, LogSink{}, tuning);
    port_ = AddPort(HttpPart::kData);
    admin_port_ = AddPort(HttpPart::kAdmin);
    listener_->Start();
  }
  std::uint16_t AddPort(HttpPart part) {
    auto acceptor =
        Acceptor::Bind(runtime_, "127.0.0.1:0", log.sink(), connections, guard.get(), moment)
            .value();
    const std::uint16_t port = acceptor->bound().port;
    listener_->AddPort(std::move(acceptor), part);
    return port;
  }

  // Sends bytes, reads `count` answers. `heads`: which of them answer HEAD.
  std::vector<Answer> Exchange(const std::string& bytes, std::size_t count, bool to_head = false) {
    RawSocket socket(port());
    socket.Send(bytes);
    return ReadAnswers(socket, count, to_head);
  }
  static std::vector<Answer> ReadAnswers(RawSocket& socket, std::size_t count,
                                         bool to_head = false) {
    std::vector<Answer> answers;
    socket.ReadUntil([&](std::string& held) {
      while (answers.size() < count) {
        auto answer = TakeAnswer(held, to_head);
        if (!answer) return false;
        answers.push_back(std::move(*answer));
      }
      return true;
    });
    return answers;
  }
  Answer Ask(const std::string& method, const std::string& target, const std::string& fields = {},
             const std::string& body = {}) {
    std::string bytes = method + " " + target + " HTTP/1.1\r\nHost: t\r\n" + fields;
    if (method == "PUT" || method == "POST" || !body.empty()) {
      bytes += "Content-Length: " + std::to_string(body.size()) + "\r\n";
    }
    auto answers = Exchange(bytes + "\r\n" + body, 1, method == "HEAD");
    return answers.empty() ? Answer{} : answers[0];
  }

  Runtime runtime_;
  FakeDoor door;
  SmallStore store;
  // A loaded machine can pause the process for longer than the defaults.
  HttpTuning tuning{.header_timeout = 60s, .slow_client_timeout = 60s};
  LogLines log;                 // of the ports
  std::size_t connections = 0;  // as Acceptor takes them
  Duration moment = 1s;
  std::unique_ptr<Guard> guard;  // null: everybody may do everything
  std::unique_ptr<HttpListener> listener_;
  std::uint16_t port_ = 0;
  std::uint16_t admin_port_ = 0;
};

}  // namespace decree::net
