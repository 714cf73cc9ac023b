#include "server/net/http/http_compress.h"

#include <zlib.h>

#include <algorithm>
#include <array>
#include <boost/beast/core/string.hpp>
#include <memory>
#include <utility>

#include "kv/base/check.h"

namespace decree::net {
namespace {

constexpr std::size_t kPiece = std::size_t{64} << 10;  // under a millisecond
constexpr int kGzip = 16 + MAX_WBITS;                  // zlib's way to say: with a gzip header
constexpr int kMemory = 8;                             // zlib's default
constexpr int kFull = 1000;                            // q=1

std::string_view WithoutSpaces(std::string_view text) {
  const std::size_t begin = text.find_first_not_of(" \t");
  if (begin == std::string_view::npos) return {};
  return text.substr(begin, text.find_last_not_of(" \t") - begin + 1);
}

// Thousandths; what is no weight counts as "not at all".
int ParseWeight(std::string_view text) {
  if (text.empty() || text.size() > 5 || (text[0] != '0' && text[0] != '1')) return 0;
  if (text.size() > 1 && text[1] != '.') return 0;
  int weight = (text[0] - '0') * kFull;
  int unit = kFull / 10;
  for (const char c : text.substr(std::min<std::size_t>(2, text.size()))) {
    if (c < '0' || c > '9') return 0;
    weight += (c - '0') * unit;
    unit /= 10;
  }
  return std::min(weight, kFull);
}

// "gzip;q=0.8" as name and weight.
std::pair<std::string_view, int> ParseCoding(std::string_view item) {
  const std::size_t mark = item.find(';');
  const std::string_view name = WithoutSpaces(item.substr(0, mark));
  if (mark == std::string_view::npos) return {name, kFull};
  const std::string_view parameter = WithoutSpaces(item.substr(mark + 1));
  const bool weight = parameter.starts_with("q=") || parameter.starts_with("Q=");
  return {name, weight ? ParseWeight(parameter.substr(2)) : 0};
}

// One answer on its way through zlib.
class Compression : public std::enable_shared_from_this<Compression> {
 public:
  Compression(Executor& executor, HttpResponse response, HttpDone done)
      : executor_(executor), response_(std::move(response)), done_(std::move(done)) {
    const int started =
        deflateInit2(&stream_, Z_BEST_SPEED, Z_DEFLATED, kGzip, kMemory, Z_DEFAULT_STRATEGY);
    DECREE_CHECK(started == Z_OK);
  }
  Compression(const Compression&) = delete;
  Compression& operator=(const Compression&) = delete;
  ~Compression() { deflateEnd(&stream_); }

  void Step() {
    const std::size_t size = std::min(kPiece, response_.body.size() - begin_);
    const bool last = begin_ + size == response_.body.size();
    Deflate(std::string_view(response_.body).substr(begin_, size), last);
    begin_ += size;
    if (last || packed_.size() >= response_.body.size()) return Finish();
    executor_.Post([self = shared_from_this()] { self->Step(); });
  }

 private:
  void Deflate(std::string_view piece, bool last) {
    stream_.next_in = reinterpret_cast<Bytef*>(const_cast<char*>(piece.data()));
    stream_.avail_in = static_cast<uInt>(piece.size());
    std::array<char, kPiece / 4> room;
    do {
      stream_.next_out = reinterpret_cast<Bytef*>(room.data());
      stream_.avail_out = static_cast<uInt>(room.size());
      const int done = deflate(&stream_, last ? Z_FINISH : Z_NO_FLUSH);
      DECREE_CHECK(done != Z_STREAM_ERROR);
      packed_.append(room.data(), room.size() - stream_.avail_out);
    } while (stream_.avail_out == 0);
  }

  void Finish() {
    if (packed_.size() < response_.body.size()) {
      response_.body = std::move(packed_);
      response_.AddField("Content-Encoding", "gzip");
    }
    done_(std::move(response_));
  }

  Executor& executor_;
  HttpResponse response_;
  const HttpDone done_;
  z_stream stream_{};
  std::size_t begin_ = 0;  // of what is not compressed yet
  std::string packed_;
};

}  // namespace

bool PrefersGzip(std::string_view accept_encoding) {
  std::optional<int> gzip;
  std::optional<int> any;
  int plain = 0;  // what is not named is taken if nothing else is there
  while (!accept_encoding.empty()) {
    const std::string_view item = accept_encoding.substr(0, accept_encoding.find(','));
    accept_encoding.remove_prefix(std::min(accept_encoding.size(), item.size() + 1));
    const auto [name, weight] = ParseCoding(item);
    const bool is_gzip =
        boost::beast::iequals(name, "gzip") || boost::beast::iequals(name, "x-gzip");
    if (is_gzip) gzip = weight;
    if (name == "*") any = weight;
    if (boost::beast::iequals(name, "identity")) plain = weight;
  }
  const int wanted = gzip.value_or(any.value_or(0));
  return wanted > 0 && wanted >= plain;
}

HttpDone Compressing(Executor& executor, const std::optional<std::string>& accept_encoding,
                     HttpDone done) {
  const bool wanted = accept_encoding && PrefersGzip(*accept_encoding);
  return [&executor, wanted, done = std::move(done)](HttpResponse response) {
    if (response.status == 200) response.AddField("Vary", "Accept-Encoding");
    const bool pays = response.status == 200 && response.body.size() >= kLeastCompressed;
    if (!wanted || !pays) return done(std::move(response));
    std::make_shared<Compression>(executor, std::move(response), done)->Step();
  };
}

}  // namespace decree::net
