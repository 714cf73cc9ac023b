#include "bench/cluster/results/bench_save.h"

#include <unistd.h>

#include <boost/describe/class.hpp>
#include <filesystem>
#include <fstream>
#include <vector>

#include "kv/text/whole_text.h"

namespace decree::cli {
namespace {

// The page reads the rest, which may be from any release.
struct SavedReport {
  std::string benchmark;
};
BOOST_DESCRIBE_STRUCT(SavedReport, (), (benchmark))

Status SaveTo(const std::string& file, const std::string& text) {
  if (file.empty()) return {};
  std::ofstream out(file, std::ios::binary);
  out << text << std::flush;
  if (out) return {};
  return Error(Errc::kIo, "cannot write to " + file);
}

// JSON has '<' in its strings only, where it can be written so that it never ends the script.
std::string PageOf(const json::array& reports) {
  constexpr std::string_view kPlace = "id=\"reports\">";
  const std::size_t place = kBenchPage.find(kPlace) + kPlace.size();
  std::string page(kBenchPage.substr(0, place));
  for (const char c : json::serialize(reports)) {
    if (c == '<') {
      page += "\\u003c";
    } else {
      page.push_back(c);
    }
  }
  return page.append(kBenchPage.substr(place + std::string_view("[]").size()));
}

Result<Parsed<SavedReport>> ReadReport(const std::string& file) {
  constexpr std::size_t kMaxReportBytes = std::size_t{256} << 20;
  std::ifstream in(file, std::ios::binary);
  text::StreamSource source(in);
  const Result<std::string> bytes = text::ReadBytes(source, kMaxReportBytes);
  if (!bytes && bytes.error() == Errc::kTooLarge) {
    return Error(Errc::kInvalidArgument, file + " is " + bytes.error().detail());
  }
  if (!bytes) return Error(Errc::kIo, "cannot read " + file);
  auto report = ParseJson<SavedReport>(*bytes);
  if (!report || report->benchmark.empty()) {
    return Error(Errc::kInvalidArgument, file + " is not a JSON report from `decree bench`");
  }
  report->json.as_object()["file"] = file;
  return report;
}

}  // namespace

Status CheckWritable(const std::string& file) {
  namespace fs = std::filesystem;
  std::error_code ignored;
  const fs::path path =
      fs::exists(file, ignored) ? fs::path(file) : fs::path(file).parent_path() / ".";
  if (file.empty() || (!fs::is_directory(file, ignored) && access(path.c_str(), W_OK) == 0))
    return {};
  return Error(Errc::kIo, "cannot write to " + file);
}

Status SaveReport(const json::object& report, const std::string& json_file,
                  const std::string& html_file) {
  if (Status saved = SaveTo(json_file, json::serialize(report) + "\n"); !saved) return saved;
  return html_file.empty() ? Status() : SaveTo(html_file, PageOf({report}));
}

Status SavePage(const std::vector<std::string>& json_files, const std::string& html_file) {
  json::array reports;
  std::string benchmark;
  for (const std::string& file : json_files) {
    auto report = ReadReport(file);
    if (!report) return report.error();
    if (reports.empty()) benchmark = report->benchmark;
    if (report->benchmark != benchmark) {
      return Error(Errc::kInvalidArgument,
                   file + " is from a different benchmark than " + json_files.front());
    }
    reports.push_back(std::move(report->json));
  }
  return SaveTo(html_file, PageOf(reports));
}

}  // namespace decree::cli
