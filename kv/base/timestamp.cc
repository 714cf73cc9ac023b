#include "kv/base/timestamp.h"

#include <chrono>

namespace decree {
namespace {

// Consumes a timestamp from left to right. A mismatch is remembered until the end.
class TimeScanner {
 public:
  explicit TimeScanner(std::string_view time) : rest_(time) {}

  bool Accept(std::string_view characters) {
    if (rest_.empty() || characters.find(rest_.front()) == std::string_view::npos) return false;
    rest_.remove_prefix(1);
    return true;
  }
  void Expect(std::string_view characters) { valid_ = Accept(characters) && valid_; }
  bool AtDigit() const { return !rest_.empty() && rest_.front() >= '0' && rest_.front() <= '9'; }
  int Digits(int count, int max) {
    int number = 0;
    for (; count > 0 && AtDigit(); --count, rest_.remove_prefix(1)) {
      number = number * 10 + (rest_.front() - '0');
    }
    valid_ = valid_ && count == 0 && number <= max;
    return number;
  }
  bool matched() const { return valid_ && rest_.empty(); }

 private:
  std::string_view rest_;
  bool valid_ = true;
};

std::chrono::minutes ScanUtcOffset(TimeScanner& scanner) {
  scanner.Accept(" ");
  if (scanner.Accept("Zz")) return {};
  const bool west = scanner.Accept("-");
  if (!west) scanner.Expect("+");
  int minutes = scanner.Digits(2, 23) * 60;
  if (scanner.Accept(":") || scanner.AtDigit()) minutes += scanner.Digits(2, 59);
  return std::chrono::minutes(west ? -minutes : minutes);
}

}  // namespace

// std::chrono::parse takes "30-01-31" for the year 30. An import would drop that row as expired.
std::optional<std::int64_t> ParseTimestamp(std::string_view time) {
  namespace chrono = std::chrono;
  TimeScanner scanner(time);
  const chrono::year year(scanner.Digits(4, 9999));
  scanner.Expect("-");
  const chrono::month month(static_cast<unsigned>(scanner.Digits(2, 12)));
  scanner.Expect("-");
  const chrono::day day(static_cast<unsigned>(scanner.Digits(2, 31)));
  scanner.Expect("Tt ");
  chrono::milliseconds clock = chrono::hours(scanner.Digits(2, 23));
  scanner.Expect(":");
  clock += chrono::minutes(scanner.Digits(2, 59));
  if (scanner.Accept(":")) clock += chrono::seconds(scanner.Digits(2, 60));
  if (scanner.Accept(".")) {
    for (int scale = 100; scanner.AtDigit(); scale /= 10) {
      clock += chrono::milliseconds(scanner.Digits(1, 9) * scale);
    }
  }
  clock -= ScanUtcOffset(scanner);
  const chrono::year_month_day date(year, month, day);
  if (!scanner.matched() || !date.ok()) return std::nullopt;
  return (chrono::sys_days(date).time_since_epoch() + clock).count();
}

}  // namespace decree
