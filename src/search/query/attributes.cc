// The attributes that may follow an operand of a query.
#include <cfloat>

#include "base/numbers.h"
#include "base/text.h"
#include "search/query/operands.h"
#include "search/schema/arg_reader.h"
#include "search/text/characters.h"

namespace cobnut::search {

Attribute::Attribute(TokenReader& in, Bytes name)
    : in_(in),
      name_(name),
      value_(
          in.text_of(in.sees(Token::Kind::kQuoted) ? in.take() : in.expect(Token::Kind::kWord))) {}

bool Attribute::is(Bytes name) const { return equal_ignore_case(name_, name); }

std::string Attribute::text() const {
  if (value_.empty()) fail_as_invalid();
  return unescaped(value_);
}

int64_t Attribute::integer(int64_t min, int64_t max) const {
  const std::optional<int64_t> number = parse_int(value_);
  if (number && min <= *number && *number <= max) return *number;
  fail_as_invalid();
  return min;
}

double Attribute::real() const {
  const double number = parse_double(value_).value_or(-1);
  if (number < 0 || number > FLT_MAX) fail_as_invalid();
  return number;
}

bool Attribute::boolean() const {
  constexpr Bytes kNames[] = {"false", "true", "0", "1"};
  return choice(kNames) % 2 == 1;
}

size_t Attribute::choice(std::span<const Bytes> names) const {
  const std::optional<size_t> found = find_name(names, value_);
  if (!found) fail_as_invalid();
  return found.value_or(0);
}

void Attribute::fail_as_unknown() const { in_.fail("Invalid attribute " + shown(name_)); }

void Attribute::fail_as_invalid() const {
  in_.fail("Invalid value (" + shown(value_) + ") for `" + shown(name_) + "`");
}

void read_attributes(TokenReader& in, const std::function<void(const Attribute&)>& apply) {
  while (in.peek().is("=>") && in.peek_second().is("{")) {
    in.expect("=>");
    in.expect("{");
    while (in.peek().is_parameter) {
      const Bytes name = in.expect(Token::Kind::kWord).text;
      in.expect(":");
      apply(Attribute(in, name));
      if (!in.accept(";")) break;
    }
    in.expect("}");
  }
}

void apply_attribute(TokenReader& in, const Attribute& attribute, QueryNode& node) {
  if (attribute.is("weight")) {
    node.weight = attribute.real();
  } else if (attribute.is("slop")) {
    const int64_t slop = attribute.integer(-1, INT32_MAX);
    node.slop = slop < 0 ? QueryNode::kAnySlop : slop;
  } else if (attribute.is("inorder")) {
    node.in_order = attribute.boolean();
  } else if (attribute.is("phonetic")) {
    if (attribute.boolean()) in.fail(not_supported("PHONETIC"));
  } else {
    attribute.fail_as_unknown();
  }
}

}  // namespace cobnut::search
