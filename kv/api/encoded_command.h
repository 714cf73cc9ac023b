// A command in the bytes that its sender encoded, with a view of its fields. The leader copies
// these bytes into the slot's payload as they are, so a command is encoded only once.
#pragma once

#include <memory>
#include <string>
#include <string_view>
#include <utility>

#include "decree/result.h"
#include "kv/api/command.h"
#include "kv/base/codec.h"

namespace decree {

// Copies share the bytes, so their views stay valid.
class EncodedCommand {
 public:
  explicit EncodedCommand(const Command& command) : EncodedCommand(*Parse(Encode(command))) {}

  // kCorruption: the bytes are not exactly one command.
  static Result<EncodedCommand> Parse(std::string bytes) {
    Blob shared = std::make_shared<const std::string>(std::move(bytes));
    Result<CommandView> view = Decode<CommandView>(*shared);
    if (!view) return view.error();
    return EncodedCommand(std::move(shared), *std::move(view));
  }

  std::string_view bytes() const { return *bytes_; }
  const CommandView& operator*() const { return view_; }
  const CommandView* operator->() const { return &view_; }

 private:
  EncodedCommand(Blob bytes, CommandView view) : bytes_(std::move(bytes)), view_(std::move(view)) {}

  Blob bytes_;
  CommandView view_;
};

}  // namespace decree
