#include "types/json/path/patterns.h"

#include <re2/re2.h>

#include <string>

#include "base/format.h"

namespace cobnut::json {
namespace {

constexpr size_t kPatternsKept = 8;
constexpr size_t kPatternBytesMax = 4096;
// Compiling takes about 100 ns for each byte and instruction. For x{0,n} it grows with n squared.
constexpr size_t kStepsToCompile = 8, kSquaredRepeatsPerStep = 128;

void refuse_large_pattern(Work& work) {
  work.fail(
      formatted("ERR a pattern of the path takes more than {} bytes", kPatternProgramBytesMax));
}

}  // namespace

Patterns::Compiled Patterns::compile(FilterExpression::Kind how, Bytes pattern,
                                     UnicodeZones zones) {
  const TranslatedPattern source = translate_pattern(how, pattern, zones);
  Compiled compiled{how, pattern, source.depends_on_zones ? zones : 0, source.cost};
  if (source.is_too_large) {
    refuse_large_pattern(work_);
    return compiled;
  }
  const size_t steps = kStepsToCompile * pattern.size() + source.text.size() +
                       source.optional_repeats * source.optional_repeats / kSquaredRepeatsPerStep;
  if (!work_.spend(steps) || source.is_invalid) return compiled;
  RE2::Options options(RE2::Quiet);
  options.set_max_mem(kPatternProgramBytesMax);
  options.set_never_capture(true);
  const auto program = std::make_shared<const RE2>(source.text, options);
  if (program->error_code() == RE2::ErrorPatternTooLarge) refuse_large_pattern(work_);
  if (program->error_code() == RE2::ErrorRepeatSize)
    work_.fail("ERR nested repeats in a pattern of the path multiply to more than " +
               std::to_string(kPatternRepeatsMax));
  if (program->ok() && work_.spend(kStepsToCompile * static_cast<size_t>(program->ProgramSize())))
    compiled.program = program;
  return compiled;
}

const Patterns::Compiled& Patterns::compiled_for(FilterExpression::Kind how, Bytes pattern,
                                                 Bytes text) {
  for (Compiled& each : compiled_) {
    if (each.how != how || each.pattern != pattern) continue;
    const UnicodeZones zones = each.zones == 0 ? 0 : each.zones | zones_of(text);
    if (zones != each.zones) each = compile(how, pattern, zones);
    return each;
  }
  if (compiled_.size() == kPatternsKept) compiled_.pop_back();
  return compiled_.emplace_back(compile(how, pattern, zones_of(text)));
}

bool Patterns::matches(FilterExpression::Kind how, Bytes pattern, Bytes text) {
  if (pattern.size() > kPatternBytesMax)
    return work_.fail(
        formatted("ERR a pattern of the path is longer than {} bytes", kPatternBytesMax));
  if (!work_.spend(1)) return false;
  const Compiled& compiled = compiled_for(how, pattern, text);
  if (!work_.spend(compiled.cost.steps_for(text.size())) || compiled.program == nullptr)
    return false;
  const RE2::Anchor anchor =
      how == FilterExpression::Kind::kMatch ? RE2::ANCHOR_BOTH : RE2::UNANCHORED;
  return compiled.program->Match({text.data(), text.size()}, 0, text.size(), anchor, nullptr, 0);
}

}  // namespace cobnut::json
