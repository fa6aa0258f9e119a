// An abstract interpreter. A pass walks each function from its first instruction to its last, and
// takes both ways at each branch. Passes repeat until one widens nothing that it may have read.
#include "script/proof/key_proof.h"

#include <algorithm>
#include <cmath>
#include <cstdint>
#include <optional>
#include <utility>
#include <vector>

#include "script/proof/abstract_value.h"
#include "script/proof/bytecode.h"
#include "script/proof/environment.h"

namespace cobnut::proof {
namespace {

// A step handles one instruction or one register. The limit grows with the script, as the time of
// its compilation does. It also bounds the registers that are saved for jumps.
constexpr size_t kStepsPerInstruction = 128;
// Each call of the script checks all conditions of its proof.
constexpr size_t kConditionsMax = 16;

// A plain ARGV may be changed and passed on. A tracked one may not, and so it can name commands.
enum class Argv : uint8_t { kPlain, kTracked };

constexpr AbstractValue kAnyPlain{Kind::kPlain};
constexpr Bytes kUnexpectedBytecode = "the bytecode is not understood";

struct Register {
  AbstractValue value;
  bool is_captured = false;  // a closure may share it

  bool operator==(const Register&) const = default;
};
using Registers = std::vector<Register>;  // empty: no path leads here

// Results whose number is known only at run time.
struct OpenResults {
  size_t first = 0;  // register
  AbstractList values;
};

// What holds for all calls of a function. It only widens.
struct FunctionSummary {
  bool is_created = false;
  std::vector<AbstractValue> parameters;
  std::vector<AbstractValue> cells;      // by register: all that it holds while it is captured
  std::vector<AbstractValue*> upvalues;  // cells of the enclosing functions
  std::vector<Registers> jumps;          // by instruction: the join of all jumps to it
};

class Prover {
 public:
  Prover(const Bytecode& bytecode, const CommandTable& commands, Argv argv)
      : bytecode_(bytecode),
        commands_(commands),
        argv_(argv),
        summaries_(bytecode.functions.size()) {
    for (size_t i = 0; i < summaries_.size(); i++) {
      const Prototype& function = bytecode.functions[i];
      summaries_[i].parameters.resize(function.parameters);
      summaries_[i].cells.resize(function.registers);
      summaries_[i].upvalues.resize(function.upvalues);
      summaries_[i].jumps.resize(function.size());
      steps_max_ += function.size() * kStepsPerInstruction;
    }
    summaries_[0].is_created = true;
  }

  KeyProof prove() {
    do {
      needs_pass_ = false;
      proof_.conditions.clear();  // the last pass sees each call with its widest arguments
      for (size_t i = 0; i < summaries_.size() && proof_.is_proven(); i++) {
        if (summaries_[i].is_created) walk(i);
      }
    } while (needs_pass_ && proof_.is_proven());
    return proof_;
  }

 private:
  // ---- control flow

  void walk(size_t index) {
    function_ = &bytecode_.functions[index];
    summary_ = &summaries_[index];
    pc_ = 0;
    registers_.assign(function_->registers, {});
    steps_ += registers_.size();
    for (size_t i = 0; i < function_->parameters; i++) set(i, summary_->parameters[i]);
    if (function_->has_arg_table) set(function_->parameters, kAnyPlain);
    for (; pc_ < function_->size() && proof_.is_proven(); pc_++) {
      if (!summary_->jumps[pc_].empty()) {
        merge(registers_, summary_->jumps[pc_]);
        open_results_.reset();
      }
      if (!registers_.empty()) execute(function_->instruction(pc_));
      if (++steps_ > steps_max_) refuse("the script is too complex");
    }
  }

  // The walk ends after this instruction.
  void refuse(Bytes obstacle) {
    if (proof_.is_proven()) proof_ = {.obstacle = obstacle, .line = function_->line(pc_)};
  }

  // Returns whether `into` has changed.
  bool merge(Registers& into, const Registers& from) {
    steps_ += from.size();
    if (into.empty()) {
      into = from;
      return true;
    }
    bool has_changed = false;
    for (size_t i = 0; i < from.size(); i++) {
      const Register both{join(into[i].value, from[i].value),
                          into[i].is_captured || from[i].is_captured};
      has_changed |= std::exchange(into[i], both) != both;
    }
    return has_changed;
  }

  void branch(size_t target) {
    if (target >= function_->size()) return refuse(kUnexpectedBytecode);
    if (merge(summary_->jumps[target], registers_) && target <= pc_) needs_pass_ = true;
  }

  void jump(size_t target) {
    branch(target);
    registers_.clear();
  }

  // ---- variables

  void widen(AbstractValue& variable, AbstractValue value) {
    const AbstractValue both = join(variable, value);
    needs_pass_ |= std::exchange(variable, both) != both;
  }

  bool check_register(size_t at) {
    steps_++;
    if (at >= registers_.size()) refuse(kUnexpectedBytecode);
    return at < registers_.size();
  }

  AbstractValue get(size_t at) {
    if (!check_register(at)) return {Kind::kUnknown};
    const Register& its = registers_[at];
    return its.is_captured ? join(its.value, summary_->cells[at]) : its.value;
  }

  void set(size_t at, AbstractValue value) {
    if (!check_register(at)) return;
    registers_[at].value = value;
    if (registers_[at].is_captured) widen(summary_->cells[at], value);
  }

  void fill(size_t first, size_t end, AbstractValue value) {
    for (size_t at = first; at < end; at++) set(at, value);
  }

  Bytes constant_text(size_t index) const {
    return bytecode_.constants[function_->first_constant + index];
  }

  AbstractValue constant(size_t index) const {
    const size_t at = function_->first_constant + index;
    if (!constant_text(index).empty()) return {Kind::kConstant, static_cast<uint16_t>(at)};
    const double number = bytecode_.numbers[at];
    const bool is_position = number >= 1 && number <= UINT16_MAX && number == std::floor(number);
    if (argv_ == Argv::kPlain || !is_position) return kAnyPlain;
    return {Kind::kPosition, static_cast<uint16_t>(number)};
  }

  AbstractValue operand(size_t at) {
    return at < Instruction::kFirstConstant ? get(at) : constant(at - Instruction::kFirstConstant);
  }

  // The value goes where the proof does not follow it, and may come back as any plain value.
  void escape(AbstractValue value) {
    if (value.is_plain()) return;
    if (value.kind == Kind::kArgvTable)
      return refuse("a command is not a constant, and ARGV may be changed or passed on");
    if (value.kind != Kind::kClosure)
      return refuse("KEYS, redis or redis.call may be changed or passed on");
    pass_parameters(value, {.rest = kAnyPlain});
  }

  void escape(const AbstractList& values, size_t first = 0) {
    for (size_t i = first; i < values.fixed.size(); i++) escape(values.fixed[i]);
  }

  // ---- calls

  // In both functions `count` is one more than the number of values. 0 means that the list is open:
  // its length is known only at run time, and the next instruction takes it as the end of its list.
  AbstractList get_list(size_t first, size_t count) {
    OpenResults last{.first = first + count - 1};
    if (count == 0) {
      if (!open_results_ || open_results_->first < first) {
        refuse(kUnexpectedBytecode);
        return AbstractList();
      }
      last = std::move(*open_results_);
      open_results_.reset();
    }
    std::vector<AbstractValue>& fixed = last.values.fixed;
    fixed.insert(fixed.begin(), last.first - first, AbstractValue());
    for (size_t at = first; at < last.first; at++) fixed[at - first] = get(at);
    return std::move(last.values);
  }

  void set_list(size_t first, size_t count, AbstractList values) {
    for (size_t i = 0; i + 1 < count; i++) set(first + i, values[i]);
    if (count == 0) open_results_ = OpenResults{first, std::move(values)};
  }

  // The frame of the called function has overwritten the registers from `first` on.
  void set_results(size_t first, size_t count, AbstractList results) {
    fill(first, registers_.size(), {Kind::kUnknown});
    set_list(first, count, std::move(results));
  }

  void pass_parameters(AbstractValue closure, const AbstractList& arguments) {
    std::vector<AbstractValue>& parameters = summaries_[closure.index].parameters;
    steps_ += parameters.size();
    for (size_t i = 0; i < parameters.size(); i++) widen(parameters[i], arguments[i]);
    escape(arguments, parameters.size());  // into `...`
  }

  void call_command(const AbstractList& argv) {
    if (argv[0].kind == Kind::kArgument) return require(ProofCondition(argv));
    const Bytes obstacle = command_obstacle(argv, bytecode_.constants, commands_);
    if (!obstacle.empty()) refuse(obstacle);
    proof_.calls_time |= is_time_command(argv[0], bytecode_.constants, commands_);
  }

  void require(ProofCondition condition) {
    std::vector<ProofCondition>& conditions = proof_.conditions;
    if (!proof_.is_proven() || std::ranges::find(conditions, condition) != conditions.end()) return;
    if (conditions.size() == kConditionsMax) return refuse("too many commands come from ARGV");
    conditions.push_back(std::move(condition));
  }

  // Returns the results. Each level of recursion takes one of at most 250 arguments.
  AbstractList call(AbstractValue callee, AbstractList arguments) {
    const AbstractValue first = arguments[0];
    switch (callee.kind) {
      case Kind::kNil:
        return {};
      case Kind::kPairs:
        return {.fixed = {{Kind::kNext}, first, kAnyPlain}};
      case Kind::kNext:
        return {.fixed = {kAnyPlain, field(first, kAnyPlain)}};
      case Kind::kUnpack:
        return {.rest = field(first, kAnyPlain)};
      case Kind::kReader:
        break;
      case Kind::kClosure:
        pass_parameters(callee, arguments);
        break;
      case Kind::kProtectedCall:
        if (arguments.fixed.empty()) break;
        arguments.fixed.erase(arguments.fixed.begin());
        escape(call(first, std::move(arguments)));
        break;
      case Kind::kRedisCall:
        call_command(arguments);
        break;
      default:
        if (!callee.is_plain()) refuse("the called function is not known");
        escape(arguments);
    }
    return {.rest = kAnyPlain};
  }

  // ---- instructions

  AbstractValue global(Bytes name) {
    const Kind kind = kind_of_global(name);
    if (kind == Kind::kUnknown) refuse("the global is not known to be safe");
    return {kind == Kind::kArgvTable && argv_ == Argv::kPlain ? Kind::kPlain : kind};
  }

  AbstractValue field(AbstractValue table, AbstractValue index) {
    if (table.kind == Kind::kArgvTable && index.kind == Kind::kPosition)
      return {Kind::kArgument, index.index};
    escape(index);
    const Bytes name = index.kind == Kind::kConstant ? bytecode_.constants[index.index] : Bytes();
    const Kind kind = kind_of_field(table.kind, name);
    if (kind == Kind::kUnknown) refuse("the field is not known to be safe");
    return {kind};
  }

  // One pseudo-instruction follows for each upvalue. It names a register or an upvalue.
  void create_closure(size_t at, size_t index) {
    set(at, {Kind::kClosure, static_cast<uint16_t>(index)});
    summaries_[index].is_created = true;  // its turn comes later in this pass
    for (AbstractValue*& upvalue : summaries_[index].upvalues) {
      const Instruction source = function_->instruction(++pc_);
      const size_t from = source.b();
      steps_++;
      if (source.opcode() == Opcode::kGetUpvalue) {
        upvalue = summary_->upvalues[from];
      } else if (check_register(from)) {
        upvalue = &summary_->cells[from];
        widen(*upvalue, registers_[from].value);
        registers_[from].is_captured = true;
      }
    }
  }

  void close_upvalues(size_t first) {
    for (size_t at = first; at < registers_.size(); at++) registers_[at] = {.value = get(at)};
  }

  void execute(Instruction instruction) {
    const size_t a = instruction.a(), b = instruction.b(), c = instruction.c();
    switch (instruction.opcode()) {
      case Opcode::kMove:
        return set(a, get(b));
      case Opcode::kLoadConstant:
        return set(a, constant(instruction.bx()));
      case Opcode::kLoadNil:
        return fill(a, b + 1, {});
      case Opcode::kGetUpvalue:
        return set(a, *summary_->upvalues[b]);
      case Opcode::kSetUpvalue:
        return widen(*summary_->upvalues[b], get(a));
      case Opcode::kGetGlobal:
        return set(a, global(constant_text(instruction.bx())));
      case Opcode::kSetGlobal:
        return refuse("a global is assigned");
      case Opcode::kGetTable:
        return set(a, field(get(b), operand(c)));
      case Opcode::kSelf:
        set(a + 1, get(b));
        return set(a, field(get(b), operand(c)));
      case Opcode::kSetTable:
        for (const size_t at : {a, b, c}) escape(operand(at));
        return;
      case Opcode::kSetList:
        if (c == 0) return refuse(kUnexpectedBytecode);  // data follows in place of an instruction
        return escape(get_list(a, b == 0 ? 0 : b + 2));
      // No value has a metamethod for an operator, so operands do not escape.
      case Opcode::kAdd:
      case Opcode::kSubtract:
      case Opcode::kMultiply:
      case Opcode::kDivide:
      case Opcode::kModulo:
      case Opcode::kPower:
      case Opcode::kNegate:
      case Opcode::kLength:
      case Opcode::kNewTable:
        return set(a, kAnyPlain);
      case Opcode::kNot:
        return set(a, {});
      case Opcode::kConcat:
        fill(b, c + 1, kAnyPlain);  // Lua concatenates in place
        return set(a, kAnyPlain);
      case Opcode::kVararg:
        if (b == 0) fill(a, registers_.size(), {Kind::kUnknown});
        return set_list(a, b, {.rest = kAnyPlain});
      case Opcode::kClosure:
        return create_closure(a, function_->children[instruction.bx()]);
      case Opcode::kClose:
        return close_upvalues(a);
      default:
        return execute_control(instruction);
    }
  }

  void execute_control(Instruction instruction) {
    const size_t a = instruction.a(), b = instruction.b(), c = instruction.c();
    const size_t after_next = pc_ + 2;
    switch (instruction.opcode()) {
      case Opcode::kJump:
        return jump(instruction.target(pc_));
      case Opcode::kLoadBool:
        set(a, {});
        if (c != 0) jump(after_next);
        return;
      case Opcode::kEqual:
      case Opcode::kLess:
      case Opcode::kLessEqual:
      case Opcode::kTest:
        return branch(after_next);
      case Opcode::kTestSet:
        branch(after_next);
        return set(a, get(b));
      case Opcode::kForPrepare:
        fill(a, a + 3, kAnyPlain);
        return jump(instruction.target(pc_));
      case Opcode::kForLoop:
        branch(pc_ + 1);
        fill(a, a + 4, kAnyPlain);
        return jump(instruction.target(pc_));
      case Opcode::kIteratorLoop:
        set_results(a + 3, c + 1, call(get(a), get_list(a + 1, 3)));
        branch(after_next);
        return set(a + 2, get(a + 3));
      case Opcode::kCall:
      case Opcode::kTailCall:  // its results are open, and a kReturn follows
        return set_results(a, c, call(get(a), get_list(a + 1, b)));
      case Opcode::kReturn: {
        const AbstractList results = get_list(a, b);
        const bool ends_script = summary_ == summaries_.data();
        if (!ends_script) escape(results);
        return registers_.clear();
      }
      default:
        return refuse(kUnexpectedBytecode);
    }
  }

  const Bytecode& bytecode_;
  const CommandTable& commands_;
  const Argv argv_;
  std::vector<FunctionSummary> summaries_;  // like Bytecode::functions
  size_t steps_ = 0, steps_max_ = 0;
  bool needs_pass_ = false;
  KeyProof proof_;

  // Where the walk is.
  const Prototype* function_ = nullptr;
  FunctionSummary* summary_ = nullptr;
  size_t pc_ = 0;
  Registers registers_;
  std::optional<OpenResults> open_results_;
};

}  // namespace
}  // namespace cobnut::proof

namespace cobnut {

KeyProof prove_keys(lua_State* lua, const CommandTable& commands) {
  const proof::Bytecode bytecode(lua);
  if (bytecode.functions.empty()) return {.obstacle = "the bytecode is too long or not understood"};
  KeyProof result = proof::Prover(bytecode, commands, proof::Argv::kPlain).prove();
  if (result.obstacle == proof::kComputedCommand)
    result = proof::Prover(bytecode, commands, proof::Argv::kTracked).prove();
  return result;
}

}  // namespace cobnut
