// The translation table of DisplayText.
#pragma once

#include <span>
#include <string_view>

namespace decree::rebalance {

struct DisplayTemplate {
  // One or more whole clauses. '#' matches a decimal number. '*' matches the shortest text that
  // fits, such as a zone or a path; it may occur once, and not first.
  std::string_view stored;
  // "$1" to "$9" stand for what the placeholders matched.
  std::string_view display;
};

// The first template that matches is used. Text that is already plain has none.
std::span<const DisplayTemplate> DisplayTemplates();

}  // namespace decree::rebalance
