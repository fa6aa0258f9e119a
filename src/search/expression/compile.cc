// Parses an expression by precedence climbing, and emits its program on the way.
#include <cctype>
#include <charconv>
#include <limits>
#include <unordered_map>

#include "base/format.h"
#include "base/hash.h"
#include "base/text.h"
#include "search/expression/expression.h"
#include "search/expression/program.h"
#include "search/schema/arg_reader.h"

namespace cobnut::search::expressions {
namespace {

using Code = Instruction::Code;

enum Precedence { kOr, kAnd, kComparison, kSum, kProduct, kPower, kSign };

struct Operator {
  Bytes symbol;
  Precedence precedence;
};

constexpr Operator kOperators[] = {
    {"||", kOr},         {"&&", kAnd},        {"==", kComparison}, {"!=", kComparison},
    {"<=", kComparison}, {">=", kComparison}, {"<", kComparison},  {">", kComparison},
    {"+", kSum},         {"-", kSum},         {"*", kProduct},     {"/", kProduct},
    {"%", kProduct},     {"^", kPower},
};

class Compiler {
 public:
  explicit Compiler(Bytes text) : size_(text.size()), rest_(text) {}

  Result<Program> run() {
    expression(kOr);
    if (!rest_.empty()) fail_syntax();
    if (!error_.empty()) return Error{std::move(error_)};
    return std::move(program_);
  }

 private:
  // Reads operands and operators while these bind at least as tightly as `least`.
  void expression(int least) {
    if (++depth_ > Expression::kDepthMax) return fail("ERR the expression is nested too deeply");
    operand();
    while (const Operator* const next = take_operator(least)) {
      if (next->precedence <= kAnd) {
        short_circuit(next->precedence);
      } else {
        expression(next->precedence == kPower ? kPower : next->precedence + 1);
        emit_call(next->symbol, 2);
      }
    }
    --depth_;
  }

  // `a && b` becomes case(a, !!b, 0), and `a || b` becomes case(a, 1, !!b).
  void short_circuit(Precedence precedence) {
    const auto emit_second = [&] {
      expression(precedence + 1);
      emit_call("!!", 1);
    };
    const size_t to_else = emit(Code::kJumpUnless);
    precedence == kAnd ? emit_second() : emit_constant(Value::boolean(true));
    const size_t to_end = emit(Code::kJump);
    land(to_else);
    precedence == kOr ? emit_second() : emit_constant(Value::boolean(false));
    land(to_end);
  }

  void operand() {
    if (take("(")) {
      expression_before(")");
    } else if (take("!")) {
      expression(kComparison);
      emit_call("!", 1);
    } else if (const bool is_minus = take("-"); is_minus || take("+")) {
      emit_constant(Value(0.0));
      expression(kSign);
      emit_call(is_minus ? "-" : "+", 2);
    } else if (take("@")) {
      emit_property(take_name());
    } else if (peek() == '"' || peek() == '\'') {
      string();
    } else if (isdigit(peek()) || peek() == '.') {
      number();
    } else {
      symbol(take_name());
    }
  }

  void expression_before(Bytes end) {
    expression(kOr);
    if (!take(end)) fail_syntax();
  }

  void string() {
    const uint8_t quote = take_character();
    std::string text;
    while (!rest_.empty() && peek() != quote) text += take_character();
    if (rest_.empty()) return fail_syntax();
    rest_.remove_prefix(1);
    emit(Code::kString, program_.strings.size());
    program_.strings.push_back(std::move(text));
  }

  void number() {
    double value = 0;
    const auto [end, error] = std::from_chars(rest_.data(), rest_.data() + rest_.size(), value);
    if (error != std::errc()) return fail_syntax();
    rest_.remove_prefix(end - rest_.data());
    emit_constant(Value(value));
  }

  void symbol(Bytes name) {
    if (take("(")) return equal_ignore_case(name, "case") ? choice() : call(name);
    if (equal_ignore_case(name, "null")) return emit_constant(Value::null());
    if (!equal_ignore_case(name, "inf")) return fail_about("Unknown symbol", name);
    emit_constant(Value(std::numeric_limits<double>::infinity()));
  }

  void choice() {
    expression_before(",");
    const size_t to_else = emit(Code::kJumpUnless);
    expression_before(",");
    const size_t to_end = emit(Code::kJump);
    land(to_else);
    expression_before(")");
    land(to_end);
  }

  void call(Bytes name) {
    const Builtin* const function = find_function(name);
    if (function == nullptr) return fail_about("Unknown function name", name);
    uint32_t count = 0;
    for (; !take(")"); ++count) {
      if (count > 0 && !take(",")) return fail_syntax();
      expression(kOr);
    }
    if (count < function->arguments_min || count > function->arguments_max)
      return fail_about("Invalid number of arguments for function", name);
    if (function->name == "matched_terms") {
      emit_property(std::string(Expression::kMatchedTerms));
      ++count;
    }
    emit_call(name, count);
  }

  // -- the text

  uint8_t peek(size_t ahead = 0) const { return ahead < rest_.size() ? rest_[ahead] : 0; }
  bool at_escape() const { return peek() == '\\' && (ispunct(peek(1)) || isspace(peek(1))); }

  bool take(Bytes token) {
    while (isspace(peek())) rest_.remove_prefix(1);
    if (!rest_.starts_with(token)) return false;
    rest_.remove_prefix(token.size());
    return true;
  }

  char take_character() {
    if (at_escape()) rest_.remove_prefix(1);
    return std::exchange(rest_, rest_.substr(1)).front();
  }

  std::string take_name() {
    std::string name;
    while (isalnum(peek()) || peek() == '_' || peek() >= 0x80 || at_escape())
      name += take_character();
    if (name.empty()) fail_syntax();
    return name;
  }

  const Operator* take_operator(int least) {
    for (const Operator& candidate : kOperators) {
      if (candidate.precedence >= least && take(candidate.symbol)) return &candidate;
    }
    return nullptr;
  }

  // The first error is kept. It ends the text, and so all loops.
  void fail(Bytes error) {
    if (error_.empty()) error_ = error;
    rest_ = {};
  }
  void fail_about(const std::string& what, Bytes text) { fail(what + " '" + shown(text) + "'"); }
  void fail_syntax() {
    fail_about(formatted("Syntax error at offset {} near", size_ - rest_.size()), rest_);
  }

  // -- the program

  size_t emit(Code code, uint32_t argument = 0) {
    program_.instructions.push_back({code, argument});
    return program_.instructions.size() - 1;
  }
  void emit_constant(Value value) {
    program_.instructions.push_back({.code = Code::kConstant, .constant = value});
  }
  void emit_call(Bytes name, uint32_t count) {
    program_.instructions.push_back({Code::kCall, count, find_function(name)});
  }
  void emit_property(const std::string& name) {
    const auto [entry, is_new] = property_numbers_.try_emplace(name, program_.properties.size());
    if (is_new) program_.properties.push_back(name);
    emit(Code::kProperty, entry->second);
  }
  void land(size_t jump) { program_.instructions[jump].operand = program_.instructions.size(); }

  const size_t size_;
  Bytes rest_;
  size_t depth_ = 0;
  std::string error_;
  Program program_;
  std::unordered_map<std::string, size_t, KeyedHash> property_numbers_;
};

}  // namespace

Result<Program> compile(Bytes text) {
  if (text.size() > Expression::kBytesMax)
    return Error{"ERR the expression is longer than 256 KiB"};
  return Compiler(text).run();
}

}  // namespace cobnut::search::expressions
