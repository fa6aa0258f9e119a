// The attributes that may follow an operand of a query: "=>{$weight: 2; $slop: 1}".
#pragma once

#include <cstdint>
#include <functional>
#include <span>
#include <string>

#include "search/query/token_reader.h"

namespace cobnut::search {

// A name and its value. Each conversion fails the query if the value does not fit.
class Attribute {
 public:
  Attribute(TokenReader& in, Bytes name);  // reads the value

  bool is(Bytes name) const;  // in any case
  std::string text() const;   // never empty
  int64_t integer(int64_t min, int64_t max) const;
  double real() const;  // finite, and not negative
  bool boolean() const;
  size_t choice(std::span<const Bytes> names) const;
  void fail_as_unknown() const;

 private:
  void fail_as_invalid() const;

  TokenReader& in_;
  Bytes name_, value_;
};

// Reads the lists of attributes that come next, if any.
void read_attributes(TokenReader& in, const std::function<void(const Attribute&)>& apply);

// Applies $weight, $slop, $inorder or $phonetic. Any other attribute is an error.
void apply_attribute(TokenReader& in, const Attribute& attribute, QueryNode& node);

}  // namespace cobnut::search
