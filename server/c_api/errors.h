// Turns errors and exceptions into the return codes and error objects of the C API.
#pragma once

#include <exception>
#include <new>
#include <string_view>

#include "decree/c.h"
#include "decree/result.h"

namespace decree::c_api {

// Stores an error object in `out`, if that is not null, and returns the code. Without memory for
// the object, `out` stays null.
int Report(Errc code, std::string_view detail, Version present, decree_error_t** out) noexcept;

Error NullArgument(std::string_view name);

enum class Effect : std::uint8_t { kNone, kWrite };

// Runs `body`, which returns a Status. An exception during a write may come after it was sent.
template <class Body>
int Guard(Effect effect, decree_error_t** out, const Body& body) noexcept {
  if (out != nullptr) *out = nullptr;
  const auto thrown = [&](Errc code, std::string_view what) {
    return Report(effect == Effect::kWrite ? Errc::kOutcomeUnknown : code, what, {}, out);
  };
  try {
    const Status status = body();
    if (status) return DECREE_OK;
    const Error error = status.error();
    return Report(error.code(), error.detail(), error.present(), out);
  } catch (const std::bad_alloc&) {
    return thrown(Errc::kBusy, "out of memory");
  } catch (const std::exception& exception) {
    return thrown(Errc::kIo, exception.what());
  } catch (...) {
    return thrown(Errc::kIo, "unknown exception");
  }
}

// Sets an optional output.
template <class T>
void SetOutput(T* output, std::type_identity_t<T> value) {
  if (output != nullptr) *output = value;
}

}  // namespace decree::c_api
