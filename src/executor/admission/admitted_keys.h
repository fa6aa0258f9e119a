// The keys that admission checks for a command with movable keys. Its function may touch no others
// (I61), which keyspace/key_audit.h asserts.
#pragma once

#include <algorithm>
#include <optional>

#include "command_api/key_access.h"
#include "keyspace/key_audit.h"

namespace cobnut {

// Returns nothing if the keys have fixed places. A script gets nothing either, because each command
// that it calls is admitted by itself.
inline std::optional<KeyAudit::Allowed> admitted_keys(const CommandSpec& spec, const Args& args) {
  if (!((spec.flags & kMovableKeys) || spec.keys.movable()) || (spec.flags & kMayYield))
    return std::nullopt;
  KeyAudit::Allowed allowed;
  for_each_access(spec, args, 0, [&](const KeyAccess& access) {
    allowed.to_look_up.push_back(access.name());
    // XREADGROUP changes its streams, although its only key specification is read-only.
    if (spec.key_uses.empty() ? (spec.flags & kWrite) != 0 : access.writes())
      allowed.to_change.push_back(access.name());
  });
  std::ranges::sort(allowed.to_look_up);
  std::ranges::sort(allowed.to_change);
  // The patterns of SORT name keys that no request shows. Its user must be able to read all keys.
  allowed.looks_up_any = std::ranges::any_of(spec.key_uses, [](const KeyUse& use) {
    return use.keys.first == 0 && use.keys.find == nullptr;
  });
  return allowed;
}

}  // namespace cobnut
