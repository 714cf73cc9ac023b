#include "tests/txn/model/messages.h"

#include <array>
#include <variant>

namespace decree::txn::model {
namespace {

void Classify(const Step& step, Message& message) {
  using enum Message::Kind;
  if (const auto* prepare = std::get_if<Prepare>(&step)) {
    message.kind = kPrepare;
    message.attempt = prepare->attempt.id;
    message.text = "Prepare";
  } else if (const auto* decide = std::get_if<Decide>(&step)) {
    message.kind = kDecide;
    message.attempt = decide->attempt.id;
    message.text = "Decide(" + std::string(ErrcName(decide->others.code)) + ")";
  } else if (const auto* resolve = std::get_if<Resolve>(&step)) {
    message.kind = kResolve;
    message.attempt = resolve->id;
    message.text = resolve->commit ? "Resolve(commit slot " + ToString(resolve->commit->slot) + ")"
                                   : "Resolve(abort)";
  } else if (const auto* query = std::get_if<Query>(&step)) {
    message.kind = kQuery;
    message.attempt = query->id;
    message.text = "Query";
  } else {
    message.kind = kForget;
    message.attempt = std::get<Forget>(step).ids.at(0);
    message.text = "Forget";
  }
  message.text += " of " + Describe(message.attempt);
}

Message MessageOf(const Call& call, std::optional<std::size_t> asker) {
  Message message{
      .shard = call.shard.value, .body = call.body, .depth = call.depth, .asker = asker};
  if (call.kind == Call::Kind::kRead) {
    message.kind = Message::Kind::kRead;
    message.text = Decode<ReadBatch>(call.body).value().with_values ? "Read" : "Validate";
  } else if (const Command command = Decode<Command>(call.body).value();
             command.kind == CommandKind::kTransactionStep) {
    Classify(Decode<Step>(command.value).value(), message);
  } else {
    message.text = "Write";
  }
  message.text += " at shard " + ToString(call.shard);
  return message;
}

}  // namespace

Id Messages::Add(const Call& call, std::optional<std::size_t> asker) {
  const Id id =
      messages_.Intern(Encode(call) + Encode(asker), [&] { return MessageOf(call, asker); });
  DECREE_CHECK(id <= UINT16_MAX);  // State::network
  return id;
}

Id Messages::AddStep(ShardId shard, const Step& step, std::optional<std::size_t> asker) {
  return Add({Call::Kind::kStep, shard, Encode(StepCommand(step))}, asker);
}

Id Messages::AddPlain(ShardId shard, const BatchOp& op) {
  if (!Writes(op.kind)) return Add({Call::Kind::kRead, shard, Encode(ReadBatch{{op}, {0}})});
  Command command{.kind = CommandKind::kBatch, .ops = {op}};
  if (op.kind == BatchOpKind::kPut || op.kind == BatchOpKind::kDelete) {
    const CommandKind kind =
        op.kind == BatchOpKind::kPut ? CommandKind::kPut : CommandKind::kDelete;
    command = {kind, {}, op.key, op.value, op.condition, op.ttl_ms};
  }
  return Add({Call::Kind::kStep, shard, Encode(command)});
}

Id Messages::AddAnswer(const Answer& answer) {
  return answers_.Intern(answer ? "+" + Encode(*answer) : "-" + Encode(answer.error().code()),
                         [&] { return answer; });
}

std::string Describe(AttemptId id) {
  return "attempt " + std::to_string(id.high) + "." + std::to_string(id.low);
}

std::string Describe(const BatchOp& op) {
  if (IsRange(op.kind)) return "check_range";
  return std::string(TraitsOf(op.kind).name) + " " + op.key +
         (op.value.empty() ? "" : " " + op.value);
}

std::string Describe(const Answer& answer) {
  if (!answer) return "error " + std::string(ErrcName(answer.error().code()));
  std::string text(ErrcName(answer->code));
  for (const std::string& value : answer->values) text += " '" + value + "'";
  return text;
}

}  // namespace decree::txn::model
