#include "client/cli/input/input_file.h"

#include <fcntl.h>
#include <poll.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <chrono>
#include <iostream>
#include <optional>

#include "client/cli/descriptor.h"
#include "client/cli/interrupt.h"
#include "client/cli/output.h"
#include "kv/text/whole_text.h"

namespace decree::cli::input {
namespace {

// Unlike a stream, it returns what a pipe holds without waiting for a full buffer.
class DescriptorSource final : public text::ByteSource {
 public:
  explicit DescriptorSource(int descriptor) : descriptor_(descriptor) {}

  Result<std::size_t> Read(char* buffer, std::size_t size) override {
    while (true) {
      const ssize_t count = read(descriptor_.get(), buffer, size);
      if (count >= 0) return static_cast<std::size_t>(count);
      if (errno != EINTR) return Error(Errc::kIo, LastSystemError());
      if (Interrupted()) return GivenUp();
    }
  }

  // A producer that ends within this time is read like a file. A later one is a live feed.
  bool Paused() override {
    constexpr std::chrono::seconds kLiveAfter(5);
    const auto now = std::chrono::steady_clock::now();
    if (!live_at_) live_at_ = now + kLiveAfter;
    const auto wait = std::chrono::ceil<std::chrono::milliseconds>(std::max(*live_at_, now) - now);
    pollfd readable{descriptor_.get(), POLLIN, 0};
    return poll(&readable, 1, static_cast<int>(wait.count())) == 0;
  }

 private:
  const Descriptor descriptor_;
  std::optional<std::chrono::steady_clock::time_point> live_at_;
};

}  // namespace

std::string InputName(const std::string& file) {
  return file == "-" ? "standard input" : Printable(file);
}

Result<std::unique_ptr<text::ByteSource>> OpenInput(const std::string& file,
                                                    std::istream& standard_input) {
  using Source = std::unique_ptr<text::ByteSource>;
  if (file == "-" && &standard_input != &std::cin) {
    return Source(std::make_unique<text::StreamSource>(standard_input));
  }
  const int descriptor = file == "-" ? fcntl(STDIN_FILENO, F_DUPFD_CLOEXEC, 0)
                                     : open(file.c_str(), O_RDONLY | O_CLOEXEC);
  if (descriptor >= 0) return Source(std::make_unique<DescriptorSource>(descriptor));
  const std::string reason = LastSystemError();
  return Error(Errc::kIo, "cannot read " + InputName(file) + ": " + reason);
}

Result<std::string> ReadInput(const std::string& file, std::istream& standard_input,
                              std::size_t max_bytes) {
  const auto source = OpenInput(file, standard_input);
  if (!source) return source.error();
  auto bytes = text::ReadBytes(**source, max_bytes);
  if (bytes) return bytes;
  const Error& error = bytes.error();
  if (error == Errc::kTooLarge) {
    return Error(error.code(), InputName(file) + " is " + error.detail());
  }
  return Error(error.code(), "cannot read " + InputName(file) + ": " + error.detail());
}

}  // namespace decree::cli::input
