// The list of all families of commands, from which the command table is built. A new file of
// commands adds its table here and in families.cc. The list is written by hand: the linker would
// leave out a file that only registered itself.
#pragma once

#include <span>

#include "command_api/command_rows.h"
#include "command_api/table.h"

namespace cobnut {

inline constexpr CommandGroup kBitmapGroup{"bitmap", "@bitmap"};
inline constexpr CommandGroup kClusterGroup{"cluster"};
inline constexpr CommandGroup kConnectionGroup{"connection", "@connection"};
inline constexpr CommandGroup kGenericGroup{"generic", "@keyspace"};
inline constexpr CommandGroup kGeoGroup{"geo", "@geo"};
inline constexpr CommandGroup kHashGroup{"hash", "@hash"};
inline constexpr CommandGroup kHyperLogLogGroup{"hyperloglog", "@hyperloglog", "2.8.9"};
inline constexpr CommandGroup kListGroup{"list", "@list"};
inline constexpr CommandGroup kMapGroup{"map", {}, "7.2.0"};
inline constexpr CommandGroup kPubsubGroup{"pubsub"};
inline constexpr CommandGroup kScriptingGroup{"scripting", "@scripting"};
inline constexpr CommandGroup kServerGroup{"server"};
inline constexpr CommandGroup kSetGroup{"set", "@set"};
inline constexpr CommandGroup kZsetGroup{"sorted-set", "@sortedset"};
inline constexpr CommandGroup kStreamGroup{"stream", "@stream"};
inline constexpr CommandGroup kStringGroup{"string", "@string"};
inline constexpr CommandGroup kTransactionGroup{"transactions", "@transaction"};
inline constexpr CommandGroup kBloomGroup{
    "bf", "@bloom", "8.0.0", "O(K) for each item, where K is the number of hashes of all layers"};
inline constexpr CommandGroup kJsonGroup{
    "json", "@json", "8.0.0", "O(N) where N is the size of the values that the path visits"};
inline constexpr CommandGroup kSearchGroup{"search", "@search", "8.0.0",
                                           "O(N) where N is the number of indexes"};
inline constexpr CommandGroup kSuggestionGroup{"suggestion", "@search", "8.0.0",
                                               "O(log(N)) where N is the number of suggestions"};

// commands/hash
extern const std::span<const CommandSpec> kHashCommands;
extern const std::span<const CommandSpec> kHashSetCommands;
extern const std::span<const CommandSpec> kHashExpiryCommands;
extern const std::span<const CommandSpec> kHashGetexCommands;
// commands/string
extern const std::span<const CommandSpec> kStringCommands;
extern const std::span<const CommandSpec> kStringSetCommands;
extern const std::span<const CommandSpec> kCounterCommands;
extern const std::span<const CommandSpec> kThrottleCommands;
// commands/set
extern const std::span<const CommandSpec> kSetCommands;
extern const std::span<const CommandSpec> kSetRandomCommands;
extern const std::span<const CommandSpec> kSetAlgebraCommands;
extern const std::span<const CommandSpec> kSetExpiryCommands;
// commands/stream
extern const std::span<const CommandSpec> kStreamCommands;
extern const std::span<const CommandSpec> kStreamReadCommands;
extern const std::span<const CommandSpec> kStreamGroupCommands;
extern const std::span<const CommandSpec> kStreamClaimCommands;
extern const std::span<const CommandSpec> kStreamProducerCommands;
extern const std::span<const CommandSpec> kStreamReleaseCommands;
extern const std::span<const CommandSpec> kStreamInfoCommands;
// commands/bitmap
extern const std::span<const CommandSpec> kBitmapCommands;
extern const std::span<const CommandSpec> kBitfieldCommands;
// commands/hyperloglog
extern const std::span<const CommandSpec> kHyperLogLogCommands;
extern const std::span<const CommandSpec> kHyperLogLogDebugCommands;
// commands/list
extern const std::span<const CommandSpec> kListBlockingCommands;
extern const std::span<const CommandSpec> kListCommands;
extern const std::span<const CommandSpec> kListEditCommands;
extern const std::span<const CommandSpec> kListMoveCommands;
// commands/zset
extern const std::span<const CommandSpec> kZsetBlockingCommands;
extern const std::span<const CommandSpec> kZsetCommands;
extern const std::span<const CommandSpec> kZsetRangeCommands;
extern const std::span<const CommandSpec> kZsetPopCommands;
extern const std::span<const CommandSpec> kZsetAlgebraCommands;
extern const std::span<const CommandSpec> kZsetExpiryCommands;
// commands/geo
extern const std::span<const CommandSpec> kGeoCommands;
extern const std::span<const CommandSpec> kGeoSearchCommands;
// commands/json
extern const std::span<const CommandSpec> kJsonReadCommands;
extern const std::span<const CommandSpec> kJsonSetCommands;
extern const std::span<const CommandSpec> kJsonScalarCommands;
extern const std::span<const CommandSpec> kJsonArrayCommands;
// commands/bloom
extern const std::span<const CommandSpec> kBloomCommands;
extern const std::span<const CommandSpec> kBloomReadCommands;
// commands/suggestion
extern const std::span<const CommandSpec> kSuggestionCommands;
// commands/search
extern const std::span<const CommandSpec> kSearchIndexCommands;
extern const std::span<const CommandSpec> kSearchQueryCommands;
extern const std::span<const CommandSpec> kSearchExplainCommands;
extern const std::span<const CommandSpec> kSearchConfigCommands;
extern const std::span<const CommandSpec> kSearchClusterCommands;
extern const std::span<const CommandSpec> kSearchSynonymCommands;
// commands
extern const std::span<const CommandSpec> kKeyCommands;
extern const std::span<const CommandSpec> kBlessCommands;
extern const std::span<const CommandSpec> kDumpCommands;
extern const std::span<const CommandSpec> kMigrateCommands;
extern const std::span<const CommandSpec> kSortCommands;
extern const std::span<const CommandSpec> kExpireCommands;
extern const std::span<const CommandSpec> kScanCommands;
extern const std::span<const CommandSpec> kDatabaseCommands;
extern const std::span<const CommandSpec> kConnectionCommands;
extern const std::span<const CommandSpec> kClientCommands;
extern const std::span<const CommandSpec> kIntrospectionCommands;
extern const std::span<const CommandSpec> kServerCommands;
extern const std::span<const CommandSpec> kConfigCommands;
extern const std::span<const CommandSpec> kReplicationCommands;
extern const std::span<const CommandSpec> kClusterCommands;
extern const std::span<const CommandSpec> kAclCommands;
extern const std::span<const CommandSpec> kSmallCommands;
extern const std::span<const CommandSpec> kCommandLogCommands;
extern const std::span<const CommandSpec> kHotkeysCommands;
extern const std::span<const CommandSpec> kLatencyCommands;
extern const std::span<const CommandSpec> kMonitorCommands;
extern const std::span<const CommandSpec> kPubsubCommands;
extern const std::span<const CommandSpec> kSaveCommands;
extern const std::span<const CommandSpec> kScriptCommands;
extern const std::span<const CommandSpec> kFunctionCommands;
extern const std::span<const CommandSpec> kMapCommands;
extern const std::span<const CommandSpec> kMapWalkCommands;
extern const std::span<const CommandSpec> kStoreCommands;
extern const std::span<const CommandSpec> kTransactionCommands;
extern const std::span<const CommandSpec> kMemoryCommands;
extern const std::span<const CommandSpec> kDebugCommands;

std::span<const CommandFamily> command_families();

}  // namespace cobnut
