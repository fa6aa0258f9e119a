#include "commands/families.h"

#include <array>

namespace cobnut {

std::span<const std::span<const CommandSpec>> command_families() {
  static const std::array kFamilies = {
      // A line a family, so that a new one is one added line.
      // clang-format off
      kHashCommands,
      kHashSetCommands,
      kHashExpiryCommands,
      kHashGetexCommands,
      kStringCommands,
      kStringSetCommands,
      kCounterCommands,
      kSetCommands,
      kSetRandomCommands,
      kSetAlgebraCommands,
      kSetExpiryCommands,
      kStreamCommands,
      kStreamReadCommands,
      kStreamGroupCommands,
      kStreamClaimCommands,
      kStreamInfoCommands,
      kBitmapCommands,
      kBitfieldCommands,
      kHyperLogLogCommands,
      kHyperLogLogDebugCommands,
      kListBlockingCommands,
      kListCommands,
      kListEditCommands,
      kListMoveCommands,
      kZsetBlockingCommands,
      kZsetCommands,
      kZsetRangeCommands,
      kZsetPopCommands,
      kZsetAlgebraCommands,
      kZsetExpiryCommands,
      kGeoCommands,
      kGeoSearchCommands,
      kKeyCommands,
      kBlessCommands,
      kDumpCommands,
      kMigrateCommands,
      kSortCommands,
      kExpireCommands,
      kScanCommands,
      kDatabaseCommands,
      kConnectionCommands,
      kClientCommands,
      kIntrospectionCommands,
      kServerCommands,
      kReplicationCommands,
      kClusterCommands,
      kAclCommands,
      kSmallCommands,
      kCommandLogCommands,
      kLatencyCommands,
      kMonitorCommands,
      kPubsubCommands,
      kSaveCommands,
      kScriptCommands,
      kFunctionCommands,
      kTransactionCommands,
      kMemoryCommands,
      kDebugCommands,
      // clang-format on
  };
  return kFamilies;
}

}  // namespace cobnut
