#include "search/expression/expression.h"

#include <algorithm>

#include "search/expression/program.h"

namespace cobnut::search {

Result<Expression> Expression::parse(Bytes text) {
  Result<expressions::Program> program = expressions::compile(text);
  RETURN_IF_ERROR(program);
  Expression expression;
  expression.program_ = std::make_shared<const expressions::Program>(std::move(*program));
  return expression;
}

std::span<const std::string> Expression::properties() const { return program_->properties; }

bool Expression::accepts(std::span<const Value> values) const {
  constexpr size_t kCheckpointsMax = 500;  // The FILTER of an index runs while a shard is held.
  StepBudget budget(kCheckpointsMax);
  Evaluator evaluator(*this, budget);
  evaluator.takes_missing_as_null_ = false;
  return evaluator.evaluate(values).is_true();
}

Value Evaluator::call(const expressions::Builtin& function, std::span<Value> arguments) {
  if (takes_missing_as_null_ || std::ranges::none_of(arguments, &Value::is_missing))
    return function.call(arguments, scratch_, budget_);
  constexpr Bytes kTests[] = {"==", "!=", "<", "<=", ">", ">=", "!!", "exists"};
  if (std::ranges::count(kTests, function.name) == 0) budget_.fail("ERR a value is missing");
  return Value::boolean(false);
}

Value Evaluator::evaluate(std::span<const Value> values) {
  using Code = expressions::Instruction::Code;
  ASSERT(values.size() == program_.properties.size());
  scratch_.clear(budget_);
  stack_.clear();
  for (size_t next = 0; next < program_.instructions.size() && budget_.step();) {
    const auto& [code, operand, function, constant] = program_.instructions[next++];
    switch (code) {
      case Code::kConstant:
        stack_.push_back(constant);
        break;
      case Code::kString:
        stack_.emplace_back(program_.strings[operand]);
        break;
      case Code::kProperty:
        stack_.push_back(values[operand]);
        break;
      case Code::kCall: {
        const Value result = call(*function, std::span(stack_).last(operand));
        stack_.resize(stack_.size() - operand);
        stack_.push_back(result);
        break;
      }
      case Code::kJump:
        next = operand;
        break;
      case Code::kJumpUnless:
        if (!stack_.back().is_true()) next = operand;
        stack_.pop_back();
        break;
    }
  }
  if (!budget_.ok()) return Value::null();
  ASSERT(stack_.size() == 1);
  return stack_[0].or_null();
}

}  // namespace cobnut::search
