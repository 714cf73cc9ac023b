// One definition of a struct's fields gives its encoding, decoding and hash.
//
//   struct Prepare { Ballot ballot; Slot from; DECREE_FIELDS(ballot, from) };
//   std::string bytes = Encode(prepare);
//   Result<Prepare> back = Decode<Prepare>(bytes);
//
// Unsigned integers are LEB128 varints, signed ones zigzag varints; strings and sequences carry
// their length, arrays of bytes do not; optionals and variants a tag. Decoding never reads outside
// its input, never trusts a length before it is checked against what is left, and refuses trailing
// bytes and enums out of range. A double takes 8 bytes, and a map is a sequence of pairs.
#pragma once

#include <array>
#include <cstring>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <tuple>
#include <type_traits>
#include <utility>
#include <variant>
#include <vector>

#include "decree/result.h"
#include "kv/base/fields.h"
#include "kv/base/ids.h"
#include "kv/base/time.h"

namespace decree {

// Bytes shared by reference: a value is read once from the socket and written once to the log, and
// every holder in between (log, outbox, state machine) points at the same copy. Null means empty.
using Blob = std::shared_ptr<const std::string>;
inline std::string_view View(const Blob& blob) {
  return blob ? std::string_view(*blob) : std::string_view();
}

// A sequence that is left out of the encoding when it is empty, so that a struct can gain it and
// keep its earlier bytes. It must be the last field of everything that contains it.
template <class T>
struct TrailingVector : std::vector<T> {
  using std::vector<T>::vector;
};

// The same for a single value, which is left out while it has its default.
template <class T>
struct Trailing {
  T value{};

  bool operator==(const Trailing&) const = default;
  T& operator*() { return value; }
  const T& operator*() const { return value; }
  T* operator->() { return &value; }
  const T* operator->() const { return &value; }
};

// The largest valid enumerator; specialise it beside the enum (decoding refuses what is above).
template <class E>
inline constexpr E kEnumMax = E::kMax;
template <>
inline constexpr Errc kEnumMax<Errc> = kMaxErrc;

// `Out` takes bytes as a std::string does: push_back and append.
template <class Out>
class BasicWriter {
 public:
  explicit BasicWriter(Out& out) : out_(out) {}
  void Varint(std::uint64_t v) {
    while (v >= 0x80) {
      out_.push_back(static_cast<char>(v | 0x80));
      v >>= 7;
    }
    out_.push_back(static_cast<char>(v));
  }
  void Raw(std::string_view bytes) { out_.append(bytes); }
  void Sized(std::string_view bytes) {
    Varint(bytes.size());
    Raw(bytes);
  }

 private:
  Out& out_;
};
using Writer = BasicWriter<std::string>;

class Reader {
 public:
  explicit Reader(std::string_view in) : in_(in) {}
  bool ok() const { return ok_; }
  bool done() const { return ok_ && in_.empty(); }
  std::size_t left() const { return in_.size(); }
  void Fail() {
    ok_ = false;
    in_ = {};
  }
  std::uint64_t Varint() {
    std::uint64_t v = 0;
    for (unsigned shift = 0; shift < 64 && !in_.empty(); shift += 7) {
      const auto byte = static_cast<unsigned char>(in_.front());
      in_.remove_prefix(1);
      if (shift == 63 && byte > 1) break;
      v |= static_cast<std::uint64_t>(byte & 0x7F) << shift;
      if (byte < 0x80) return v;
    }
    Fail();
    return 0;
  }
  std::string_view Raw(std::size_t size) {
    if (size > in_.size()) {
      Fail();
      return {};
    }
    const std::string_view bytes = in_.substr(0, size);
    in_.remove_prefix(size);
    return bytes;
  }
  std::string_view Sized() { return Raw(Varint()); }
  // The count of a sequence; each element takes at least one byte, so a larger count is a lie.
  std::size_t Count() {
    const std::uint64_t n = Varint();
    if (n > in_.size()) Fail();
    return ok_ ? static_cast<std::size_t>(n) : 0;
  }

 private:
  std::string_view in_;
  bool ok_ = true;
};

// ---- encoding ----

namespace codec_detail {
struct Counted {
  std::size_t size = 0;
  void push_back(char) { ++size; }
  void append(std::string_view bytes) { size += bytes.size(); }
};
// Where there is room for as many as were counted.
struct Placed {
  char* at;
  void push_back(char byte) { *at++ = byte; }
  void append(std::string_view bytes) { at += bytes.copy(at, bytes.size()); }
};

template <class T>
struct IsStrongId : std::false_type {};
template <class Tag, class Rep>
struct IsStrongId<StrongId<Tag, Rep>> : std::true_type {};
template <class T>
struct IsPair : std::false_type {};
template <class A, class B>
struct IsPair<std::pair<A, B>> : std::true_type {};
template <class T>
struct IsOptional : std::false_type {};
template <class T>
struct IsOptional<std::optional<T>> : std::true_type {};
template <class T>
struct IsVector : std::false_type {};
template <class T>
struct IsVector<std::vector<T>> : std::true_type {};
template <class T>
struct IsTrailing : std::false_type {};
template <class T>
struct IsTrailing<TrailingVector<T>> : std::true_type {};
template <class T>
struct IsTrailingValue : std::false_type {};
template <class T>
struct IsTrailingValue<Trailing<T>> : std::true_type {};
template <class T>
struct IsBytes : std::false_type {};
template <std::size_t N>
struct IsBytes<std::array<unsigned char, N>> : std::true_type {};
template <class T>
struct IsMap : std::false_type {};
template <class K, class V>
struct IsMap<std::map<K, V>> : std::true_type {};
template <class T>
struct IsVariant : std::false_type {};
template <class... T>
struct IsVariant<std::variant<T...>> : std::true_type {};

template <class V, std::size_t I = 0>
void GetVariant(Reader& r, V& v, std::size_t index);
}  // namespace codec_detail

template <class Out, class T>
void Put(BasicWriter<Out>& w, const T& v) {
  using namespace codec_detail;
  if constexpr (std::is_enum_v<T>) {
    w.Varint(static_cast<std::uint64_t>(v));
  } else if constexpr (std::is_same_v<T, bool> || std::is_unsigned_v<T>) {
    w.Varint(v);
  } else if constexpr (std::is_same_v<T, double>) {
    char raw[sizeof v];
    std::memcpy(raw, &v, sizeof v);
    w.Raw({raw, sizeof raw});
  } else if constexpr (std::is_signed_v<T> && std::is_integral_v<T>) {
    const auto s = static_cast<std::int64_t>(v);
    w.Varint((static_cast<std::uint64_t>(s) << 1) ^ static_cast<std::uint64_t>(s >> 63));
  } else if constexpr (IsStrongId<T>::value) {
    w.Varint(v.value);
  } else if constexpr (std::is_same_v<T, std::string> || std::is_same_v<T, std::string_view>) {
    w.Sized(v);
  } else if constexpr (std::is_same_v<T, Blob>) {
    w.Sized(View(v));
  } else if constexpr (IsBytes<T>::value) {
    w.Raw({reinterpret_cast<const char*>(v.data()), v.size()});
  } else if constexpr (IsOptional<T>::value) {
    w.Varint(v.has_value());
    if (v) Put(w, *v);
  } else if constexpr (IsPair<T>::value) {
    Put(w, v.first);
    Put(w, v.second);
  } else if constexpr (IsVector<T>::value || IsMap<T>::value) {
    w.Varint(v.size());
    for (const auto& item : v) Put(w, item);
  } else if constexpr (IsTrailing<T>::value) {
    if (!v.empty()) Put(w, static_cast<const std::vector<typename T::value_type>&>(v));
  } else if constexpr (IsTrailingValue<T>::value) {
    if (v != T{}) Put(w, *v);
  } else if constexpr (IsVariant<T>::value) {
    w.Varint(v.index());
    std::visit([&w](const auto& alternative) { Put(w, alternative); }, v);
  } else {
    static_assert(HasFields<T>, "add DECREE_FIELDS(...) to the struct");
    if constexpr (requires { v.PutPrefix(w); }) v.PutPrefix(w);
    v.VisitFields([&w](const auto&... field) { (Put(w, field), ...); });
  }
}

// Counts first: one allocation, and what is kept for long has no more room than it needs.
template <class T>
void AppendEncoded(std::string& out, const T& v) {
  codec_detail::Counted counted;
  BasicWriter counter(counted);
  Put(counter, v);
  constexpr std::size_t kLarge = 4096;  // from here on, zero-filling costs more than appending
  if (counted.size >= kLarge) {
    out.reserve(out.size() + counted.size);
    Writer appender(out);
    return Put(appender, v);
  }
  out.resize(out.size() + counted.size);
  codec_detail::Placed placed{out.data() + out.size() - counted.size};
  BasicWriter writer(placed);
  Put(writer, v);
}

template <class T>
std::string Encode(const T& v) {
  std::string out;
  AppendEncoded(out, v);
  return out;
}

// ---- decoding ----

template <class T>
void GetTrailing(Reader& r, Trailing<T>& v) {
  v = {};
  if (r.left() == 0) return;
  Get(r, *v);
  if (v == Trailing<T>{}) r.Fail();
}

template <class T>
void Get(Reader& r, T& v) {
  using namespace codec_detail;
  if constexpr (std::is_enum_v<T>) {
    const std::uint64_t raw = r.Varint();
    if (raw > static_cast<std::uint64_t>(kEnumMax<T>)) r.Fail();
    v = static_cast<T>(r.ok() ? raw : 0);
  } else if constexpr (std::is_same_v<T, bool> || std::is_unsigned_v<T>) {
    const std::uint64_t raw = r.Varint();
    v = static_cast<T>(raw);
    if (static_cast<std::uint64_t>(v) != raw) r.Fail();
  } else if constexpr (std::is_same_v<T, double>) {
    const std::string_view raw = r.Raw(sizeof v);
    if (r.ok()) std::memcpy(&v, raw.data(), sizeof v);
  } else if constexpr (std::is_signed_v<T> && std::is_integral_v<T>) {
    const std::uint64_t raw = r.Varint();
    const auto wide = static_cast<std::int64_t>((raw >> 1) ^ (~(raw & 1) + 1));
    v = static_cast<T>(wide);
    if (static_cast<std::int64_t>(v) != wide) r.Fail();
  } else if constexpr (IsStrongId<T>::value) {
    Get(r, v.value);
  } else if constexpr (std::is_same_v<T, std::string>) {
    const std::string_view bytes = r.Sized();
    v.clear();
    if (!bytes.empty()) v.append(bytes);
  } else if constexpr (std::is_same_v<T, std::string_view>) {
    v = r.Sized();  // points into the input
  } else if constexpr (std::is_same_v<T, Blob>) {
    const std::string_view bytes = r.Sized();
    v = bytes.empty() ? nullptr : std::make_shared<const std::string>(bytes);
  } else if constexpr (IsBytes<T>::value) {
    const std::string_view raw = r.Raw(v.size());
    if (r.ok()) std::memcpy(v.data(), raw.data(), v.size());
  } else if constexpr (IsOptional<T>::value) {
    bool present = false;
    Get(r, present);
    v.reset();
    if (present && r.ok()) Get(r, v.emplace());
  } else if constexpr (IsPair<T>::value) {
    Get(r, v.first);
    Get(r, v.second);
  } else if constexpr (IsVector<T>::value) {
    v.clear();
    const std::size_t n = r.Count();
    constexpr std::size_t kBelieved = 64;  // of a count, before the elements have come
    v.reserve(n < kBelieved ? n : kBelieved);
    for (std::size_t i = 0; i < n && r.ok(); ++i) Get(r, v.emplace_back());
  } else if constexpr (IsTrailing<T>::value) {
    v.clear();
    if (r.left() == 0) return;
    Get(r, static_cast<std::vector<typename T::value_type>&>(v));
    if (v.empty()) r.Fail();
  } else if constexpr (IsTrailingValue<T>::value) {
    GetTrailing(r, v);
  } else if constexpr (IsMap<T>::value) {
    v.clear();
    const std::size_t n = r.Count();
    for (std::size_t i = 0; i < n && r.ok(); ++i) {
      std::pair<typename T::key_type, typename T::mapped_type> item;
      Get(r, item);
      if (!v.insert(std::move(item)).second) r.Fail();
    }
  } else if constexpr (IsVariant<T>::value) {
    GetVariant(r, v, static_cast<std::size_t>(r.Varint()));
  } else {
    static_assert(HasFields<T>, "add DECREE_FIELDS(...) to the struct");
    if constexpr (requires { v.GetPrefix(r); }) v.GetPrefix(r);
    v.VisitFields([&r](auto&... field) { (Get(r, field), ...); });
  }
}

namespace codec_detail {
template <class V, std::size_t I>
void GetVariant(Reader& r, V& v, std::size_t index) {
  if constexpr (I == std::variant_size_v<V>) {
    r.Fail();
  } else if (index == I) {
    Get(r, v.template emplace<I>());
  } else {
    GetVariant<V, I + 1>(r, v, index);
  }
}
}  // namespace codec_detail

template <class T>
Result<T> Decode(std::string_view bytes) {
  Reader r(bytes);
  T v{};
  Get(r, v);
  if (!r.done()) return Error(Errc::kCorruption, "malformed message");
  return v;
}

}  // namespace decree
