#include "tests/formats/golden_file.h"

#include <cstdlib>
#include <filesystem>
#include <fstream>

namespace decree::formats {
namespace {

constexpr std::string_view kHex = "0123456789abcdef";

std::string Escape(std::string_view bytes) {
  std::string text;
  for (const char byte : bytes) {
    if (byte > ' ' && byte <= '~' && byte != '%') {
      text += byte;
      continue;
    }
    const auto value = static_cast<unsigned char>(byte);
    text += {'%', kHex[value >> 4], kHex[value & 15]};
  }
  return text;
}

std::string Unescape(std::string_view text) {
  std::string bytes;
  for (std::size_t i = 0; i < text.size(); ++i) {
    if (text[i] != '%') {
      bytes += text[i];
      continue;
    }
    bytes += static_cast<char>(kHex.find(text.at(i + 1)) << 4 | kHex.find(text.at(i + 2)));
    i += 2;
  }
  return bytes;
}

}  // namespace

bool Rewriting(const std::string& folder) {
  return std::getenv("DECREE_REWRITE_GOLDEN") != nullptr &&
         !std::filesystem::exists(folder + "/RELEASED");
}

GoldenFile::GoldenFile(const std::string& name, const std::string& folder)
    : folder_(folder), path_(folder + "/" + name) {
  if (Rewriting(folder_)) return;
  std::ifstream in(path_, std::ios::binary);
  EXPECT_TRUE(in) << path_ << ": missing" << kAdvice;
  for (std::string line; std::getline(in, line);) {
    const std::size_t blank = line.find(' ');
    lines_.emplace_back(Unescape(line.substr(0, blank)), Unescape(line.substr(blank + 1)));
  }
}

GoldenFile::~GoldenFile() {
  if (Rewriting(folder_)) {
    std::filesystem::create_directories(folder_);
    std::ofstream out(path_, std::ios::binary);
    for (const auto& [name, bytes] : lines_) out << Escape(name) << ' ' << Escape(bytes) << '\n';
    return;
  }
  for (const auto& line : lines_) {
    EXPECT_TRUE(asked_.contains(line.first)) << path_ << ": nobody reads " << line.first << kAdvice;
  }
}

std::string GoldenFile::Bytes(const std::string& name, const std::string& now) {
  EXPECT_TRUE(asked_.insert(name).second) << name << " stands for two records";
  if (Rewriting(folder_)) lines_.emplace_back(name, now);
  for (const auto& line : lines_) {
    if (line.first == name) return line.second;
  }
  ADD_FAILURE() << path_ << ": has no " << name << kAdvice;
  return {};
}

GoldenFile::Lines GoldenFile::All(const Lines& now) {
  if (Rewriting(folder_)) lines_ = now;
  for (const auto& line : lines_) asked_.insert(line.first);
  return lines_;
}

}  // namespace decree::formats
