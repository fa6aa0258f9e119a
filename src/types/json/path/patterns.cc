#include "types/json/path/patterns.h"

#include <re2/re2.h>

#include <algorithm>
#include <string>

namespace cobnut::json {
namespace {

constexpr size_t kPatternsKept = 8;
constexpr size_t kPatternBytesMax = 4096;
constexpr int64_t kProgramBytesMax = 1 << 20;
// Compiling takes about 100 ns for each byte and instruction. Matching takes at worst a visit to
// each instruction for each byte of the text, but mostly one in all.
constexpr size_t kStepsToCompile = 8, kVisitsPerStep = 128;

// The only difference of RFC 9485 is that its dot matches no carriage return.
std::string in_syntax_of_re2(Bytes pattern) {
  std::string translated;
  bool is_escaped = false, is_in_class = false;
  for (const char& letter : pattern) {
    translated += letter == '.' && !is_escaped && !is_in_class ? R"([^\n\r])" : Bytes(&letter, 1);
    if (!is_escaped && (letter == '[' || letter == ']')) is_in_class = letter == '[';
    is_escaped = !is_escaped && letter == '\\';
  }
  return translated;
}

size_t instructions_of(const RE2& program) {
  return static_cast<size_t>(std::max(program.ProgramSize(), 0));
}

}  // namespace

const RE2& Patterns::compile(Expression::Kind how, Bytes pattern) {
  for (const Compiled& each : compiled_) {
    if (each.how == how && each.pattern == pattern) return *each.program;
  }
  if (compiled_.size() == kPatternsKept) compiled_.pop_back();
  RE2::Options options(RE2::Quiet);
  options.set_max_mem(kProgramBytesMax);
  options.set_never_capture(true);
  const auto program = std::make_shared<const RE2>(
      how == Expression::Kind::kPattern ? std::string(pattern) : in_syntax_of_re2(pattern),
      options);
  compiled_.push_back({how, pattern, program});
  if (program->error_code() == RE2::ErrorPatternTooLarge)
    work_.fail("ERR a pattern of the path takes more than " + std::to_string(kProgramBytesMax) +
               " bytes");
  work_.spend(kStepsToCompile * (pattern.size() + instructions_of(*program)));
  return *program;
}

bool Patterns::matches(Expression::Kind how, Bytes pattern, Bytes text) {
  if (pattern.size() > kPatternBytesMax)
    return work_.fail("ERR a pattern of the path is longer than " +
                      std::to_string(kPatternBytesMax) + " bytes");
  const RE2& program = compile(how, pattern);
  if (!work_.spend((text.size() + 1) * (1 + instructions_of(program) / kVisitsPerStep)))
    return false;
  const RE2::Anchor anchor = how == Expression::Kind::kMatch ? RE2::ANCHOR_BOTH : RE2::UNANCHORED;
  return program.ok() &&
         program.Match({text.data(), text.size()}, 0, text.size(), anchor, nullptr, 0);
}

}  // namespace cobnut::json
