#include "commands/server/absent_commands.h"

#include <algorithm>

#include "base/text.h"

namespace cobnut {
namespace {

constexpr Bytes kNames[] = {"asking", "cluster", "migrate", "restore-asking"};

}  // namespace

bool is_absent_command(Bytes name) {
  return std::ranges::any_of(kNames, [&](Bytes row) { return equal_ignore_case(row, name); });
}

}  // namespace cobnut
