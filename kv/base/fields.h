// DECREE_FIELDS lists the fields of a struct in the order of their encoding (kv/base/codec.h).
#pragma once

// The fields go to a visitor template, which costs nothing until it is used. Returning a tuple
// would instantiate two tuple types for each struct in every translation unit that includes it.
#define DECREE_FIELDS(...)                         \
  template <class FieldVisitor>                    \
  void VisitFields(FieldVisitor visit_all) {       \
    visit_all(__VA_ARGS__);                        \
  }                                                \
  template <class FieldVisitor>                    \
  void VisitFields(FieldVisitor visit_all) const { \
    visit_all(__VA_ARGS__);                        \
  }

namespace decree {

template <class T>
concept HasFields = requires(T value) { value.VisitFields(nullptr); };

}  // namespace decree
