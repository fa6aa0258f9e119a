// An expression of APPLY and FILTER, also of the FILTER of FT.CREATE. It is parsed once, into a
// program for a stack machine. It never changes, so any threads may evaluate it at once.
#pragma once

#include <memory>
#include <span>
#include <string>
#include <vector>

#include "base/bytes.h"
#include "base/result.h"
#include "search/expression/value_pool.h"

namespace cobnut::search {

namespace expressions {
struct Builtin;
struct Program;
}  // namespace expressions

class Expression {
 public:
  static constexpr size_t kBytesMax = 256 << 10;
  static constexpr size_t kDepthMax = 128;
  // matched_terms() reads the list of its terms from this property.
  static constexpr Bytes kMatchedTerms = "matched_terms()";

  static Result<Expression> parse(Bytes text);

  // The names that it reads, each once and without "@".
  std::span<const std::string> properties() const;
  // Whether it is true for these values of properties(). It never yields. An error counts as false,
  // and so do more than a million steps of work. As in the FILTER of an index of Redis, a
  // comparison with a missing value is false, and a calculation with one is an error.
  bool accepts(std::span<const Value> values) const;

 private:
  friend class Evaluator;

  std::shared_ptr<const expressions::Program> program_;
};

// Evaluates one expression for many rows. An error fails the budget. Owner: one thread.
class Evaluator {
 public:
  Evaluator(const Expression& expression, Budget& budget)
      : program_(*expression.program_), budget_(budget) {}
  ~Evaluator() { scratch_.clear(budget_); }

  // `values` are those of properties(). The result is valid until the next call.
  Value evaluate(std::span<const Value> values);

 private:
  friend class Expression;

  Value call(const expressions::Builtin& function, std::span<Value> arguments);

  bool takes_missing_as_null_ = true;
  const expressions::Program& program_;
  Budget& budget_;
  std::vector<Value> stack_;
  ValuePool scratch_;
};

}  // namespace cobnut::search
