// The values of expressions and of the rows of an aggregation. A Value is a view of 16 bytes. Its
// text or its elements belong to the caller or to a ValuePool. Lists do not nest. Any thread.
#pragma once

#include <cstdint>
#include <optional>
#include <span>

#include "base/bytes.h"
#include "base/numbers.h"

namespace cobnut::search {

class Value {
 public:
  // A reply leaves out a missing value, and shows a null.
  enum class Kind : uint8_t { kMissing, kNull, kNumber, kString, kList };

  Value() = default;  // is missing
  explicit Value(double number) : kind_(Kind::kNumber), number_(number) {}
  explicit Value(Bytes text) : kind_(Kind::kString), size_(text.size()), text_(text.data()) {}
  explicit Value(std::span<const Value> list)
      : kind_(Kind::kList), size_(list.size()), list_(list.data()) {}
  static Value null() { return Value(Kind::kNull); }
  // A stored number, which a reply must not round. An integer of 64 bits exceeds its double by
  // `remainder`. Replies, sorts and groups heed that, while expressions see only the double.
  static Value exact(double number, int16_t remainder = 0) {
    Value value(number);
    value.is_exact_ = true;
    value.remainder_ = remainder;
    return value;
  }
  static std::optional<Value> parse_exact(Bytes text);
  static Value boolean(bool is_true) { return Value(is_true ? 1.0 : 0.0); }

  Kind kind() const { return kind_; }
  bool is_missing() const { return kind_ == Kind::kMissing; }
  bool is_nothing() const { return kind_ <= Kind::kNull; }
  bool is_number() const { return kind_ == Kind::kNumber; }
  bool is_exact() const { return is_exact_; }
  bool is_string() const { return kind_ == Kind::kString; }
  bool is_list() const { return kind_ == Kind::kList; }

  // REQUIRES: the value is of that kind.
  double number() const { return number_; }
  int16_t remainder() const { return remainder_; }
  Bytes string() const { return {text_, size_}; }
  std::span<const Value> list() const { return {list_, size_}; }

  Value or_null() const { return is_missing() ? null() : *this; }
  bool is_true() const { return is_number() ? number_ != 0 : size_ != 0; }
  // Returns the value as a number, if it is a number or a string that spells one.
  std::optional<double> to_number() const;
  // Returns the number of steps that reading the value costs.
  size_t cost() const { return 1 + (is_list() ? size_ : size_ / 32); }

 private:
  explicit Value(Kind kind) : kind_(kind) {}

  Kind kind_ = Kind::kMissing;
  bool is_exact_ = false;
  int16_t remainder_ = 0;
  uint32_t size_ = 0;
  union {
    double number_ = 0;
    const char* text_;
    const Value* list_;
  };
};
static_assert(sizeof(Value) == 16);

// A total order: numbers, NaN, strings by their bytes, lists, and last null or missing.
int compare_values(Value a, Value b);

// Whole numbers and exact ones are written in full, and others with 12 digits.
class NumberText {
 public:
  explicit NumberText(Value value);  // REQUIRES: it is a number
  Bytes bytes() const { return {text_, size_}; }

 private:
  char text_[kDoubleTextMax];
  size_t size_;
};

}  // namespace cobnut::search
