// Dates, times and decimals in keys. A database takes many texts for one such value, but a row must
// have one key. That is in UTC, names no zone, and has no zeros that change nothing. Pure.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>

#include "base/bytes.h"

namespace cobnut::store_program {

struct KeyForm {
  enum Kind : uint8_t { kNone, kDecimal, kDate, kTime, kDateTime, kZonedDateTime };
  Kind kind = kNone;
  size_t scale = SIZE_MAX;   // the most digits after the point; the column would round more
  size_t digits = SIZE_MAX;  // the most before it
  bool is_sqlite = false;    // SQLite keeps a time as its text, and a fraction as a double

  bool operator==(const KeyForm&) const = default;

  size_t colons() const { return kind >= kTime ? 2 : 0; }
  // The key for a text that the database has printed. That of `infinity` or `NaN` does not fit.
  std::string key_of(Bytes printed) const;

  // REQUIRES: the kind is not kNone.
  bool fits(Bytes key) const;
  bool fits_keys_after(Bytes prefix) const;
  std::string fitting_keys() const;
};

}  // namespace cobnut::store_program
