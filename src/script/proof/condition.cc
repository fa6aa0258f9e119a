#include "script/proof/condition.h"

#include "base/assert.h"
#include "base/format.h"
#include "command_api/table.h"
#include "script/proof/environment.h"

namespace cobnut {

ProofCondition::ProofCondition(const proof::AbstractList& argv)
    : position_(argv[0].index), argv_(argv) {
  using proof::Kind;
  ASSERT(argv[0].kind == Kind::kArgument && position_ >= 1);
  for (proof::AbstractValue& value : argv_.fixed)
    value = {value.is_declared() ? Kind::kKey : Kind::kPlain};
}

bool ProofCondition::holds(std::span<const Bytes> arguments, const CommandTable& commands) const {
  if (position_ > arguments.size()) return true;  // the name is nil, so no command runs
  const CommandSpec* const spec = commands.find(arguments[position_ - 1]);
  // The condition knows no subcommand, and the proof has not counted this call as one of TIME.
  if (spec == nullptr || !spec->subcommands.empty() || proof::is_time_command(*spec)) return false;
  return proof::row_obstacle(*spec, argv_).empty();
}

std::string ProofCondition::text() const {
  std::string keys;
  const auto add = [&keys](size_t at) { (keys += keys.empty() ? "" : ", ") += std::to_string(at); };
  for (size_t at = 1; at < argv_.fixed.size(); at++) {
    if (argv_[at].kind == proof::Kind::kKey) add(at);
  }
  if (argv_.rest.kind == proof::Kind::kKey) {
    add(argv_.fixed.size());
    keys += " and later";
  }
  return formatted("ARGV[{}] names a command {}", position_,
                   keys.empty() ? "without keys" : "with keys only at " + keys);
}

}  // namespace cobnut
