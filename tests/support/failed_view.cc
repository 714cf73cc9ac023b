#include "tests/support/failed_view.h"

#include <utility>

namespace decree::store {
namespace {

class FailedCursor : public RowCursor {
 public:
  explicit FailedCursor(Error why) : why_(std::move(why)) {}
  void Seek(std::string_view /*key*/) override {}
  bool Valid() const override { return false; }
  void Next() override {}
  std::string_view key() const override { return {}; }
  std::string_view value() const override { return {}; }
  Status status() const override { return why_; }

 private:
  const Error why_;
};

class FailedView : public RowView {
 public:
  explicit FailedView(Error why) : why_(std::move(why)) {}
  Result<std::optional<std::string>> Get(std::string_view /*key*/) const override { return why_; }
  std::unique_ptr<RowCursor> NewCursor() const override {
    return std::make_unique<FailedCursor>(why_);
  }
  std::unique_ptr<RowCursor> NewPrefixCursor(const PrefixRange& /*range*/) const override {
    return NewCursor();
  }

 private:
  const Error why_;
};

}  // namespace

std::unique_ptr<RowView> NewFailedView(Error why) {
  return std::make_unique<FailedView>(std::move(why));
}

}  // namespace decree::store
