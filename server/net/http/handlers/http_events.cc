#include "server/net/http/handlers/http_events.h"

#include <algorithm>
#include <boost/json.hpp>
#include <utility>

#include "kv/base/utf8.h"
#include "kv/json/admin_moves.h"
#include "server/net/http/http_metrics.h"

namespace decree::net {
namespace {

namespace json = boost::json;

constexpr Duration kRound = 1s;
constexpr Duration kPatience = 2s;
// What takes long, as all of thousands of shards, is asked for seldom: for a tenth of the time.
constexpr int kRests = 9;
constexpr Duration kLongestRest = 5s;
constexpr char kDecrees[] = "decrees";

std::string FormatEvent(const std::string& name, const std::string& data) {
  return "event: " + name + "\ndata: " + EscapeLineSeparators(data) + "\n\n";
}

// Where the log goes on after these; empty: there are none.
std::string NextDecrees(const std::string& body) {
  const auto told = ParseJson<admin::Decrees>(body);
  if (!told || told->decrees.empty()) return {};
  return "/v1/admin/decrees?from=" + std::to_string(told->decrees.back().slot + 1);
}

}  // namespace

HttpEvents::HttpEvents(Executor& executor, NodeDoor& door, std::shared_ptr<std::size_t> viewers)
    : executor_(executor),
      door_(door),
      viewers_(std::move(viewers)),
      topics_{{"cluster", "/v1/admin/cluster"},     {"nodes", "/v1/admin/nodes"},
              {"placement", "/v1/admin/placement"}, {"moves", "/v1/admin/moves?ended=3"},
              {"shards", "/v1/admin/shards"},       {kDecrees, "/v1/admin/decrees?last=500"}} {
  ++*viewers_;
}

void HttpEvents::Begin(std::function<void()> ready) {
  ready_ = std::move(ready);
  BeginRound();
}

std::optional<std::string> HttpEvents::Take() { return std::exchange(text_, {}); }

// A reader who is slow is asked for nothing new until he has taken what there is.
void HttpEvents::BeginRound() {
  if (!ready_) return;
  round_began_ = executor_.Now();
  if (!text_.empty()) return RoundAt(round_began_ + kRound);
  missing_ = 1;  // until all are asked
  for (Topic& topic : topics_) {
    if (topic.due <= round_began_) Ask(topic);
  }
  AskForTimes();
  OnPart();
}

void HttpEvents::RoundAt(Instant when) {
  executor_.RunAt(when, [weak = weak_from_this()] {
    if (const auto self = weak.lock()) self->BeginRound();
  });
}

void HttpEvents::Ask(Topic& topic) {
  ++missing_;
  door_.Admin({"GET", topic.target, {}}, kPatience,
              [self = shared_from_this(), &topic, asked = executor_.Now()](AdminResponse answer) {
                self->executor_.Post([self, &topic, asked, answer = std::move(answer)] {
                  self->OnAnswer(topic, asked, answer);
                  self->OnPart();
                });
              });
}

void HttpEvents::AskForTimes() {
  ++missing_;
  door_.Figures([self = shared_from_this()](const node::NodeFigures& figures) {
    const NodeFacts facts{0, DECREE_VERSION, self->door_.id().value, true};
    self->executor_.Post([self, page = RequestTimes(facts, figures.times)] {
      self->Tell(self->times_, json::serialize(json::string(page)));
      self->OnPart();
    });
  });
}

void HttpEvents::OnAnswer(Topic& topic, Instant asked, const AdminResponse& answer) {
  if (answer.status != 200) {
    problem_ = answer.body;
    return;
  }
  const Instant now = executor_.Now();
  topic.due = now + std::min(kRests * (now - asked), kLongestRest);
  if (topic.name == kDecrees) {
    std::string next = NextDecrees(answer.body);
    if (next.empty()) return;
    topic.target = std::move(next);
  }
  Tell(topic, answer.body);
}

void HttpEvents::Tell(Topic& topic, const std::string& data) {
  const std::size_t hash = std::hash<std::string>()(data);
  if (std::exchange(topic.told, hash) != hash) text_ += FormatEvent(topic.name, data);
}

void HttpEvents::OnPart() {
  if (--missing_ == 0) EndRound();
}

// Also without news: whoever hears nothing for some seconds knows that something is wrong.
void HttpEvents::EndRound() {
  if (!ready_) return;
  text_ += FormatEvent("round", problem_.empty() ? "{}" : "{\"problem\":" + problem_ + "}");
  problem_.clear();
  RoundAt(round_began_ + kRound);
  ready_();
}

}  // namespace decree::net
