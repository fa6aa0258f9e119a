#include "commands/families.h"

#include <algorithm>

#include "keyspace/values/value_types.h"

namespace cobnut {
namespace {

constexpr CommandFamily kFamilies[] = {
    // A line a family, so that a new one is one added line.
    // clang-format off
    {&kHashCommands, Type::kHash},
    {&kHashSetCommands, Type::kHash},
    {&kHashExpiryCommands, Type::kHash},
    {&kHashGetexCommands, Type::kHash},
    {&kStringCommands, Type::kString},
    {&kStringSetCommands, Type::kString},
    {&kCounterCommands, Type::kString},
    {&kThrottleCommands, Type::kString},
    {&kSetCommands, Type::kSet},
    {&kSetRandomCommands, Type::kSet},
    {&kSetAlgebraCommands, Type::kSet},
    {&kSetExpiryCommands, Type::kSet},
    {&kStreamCommands, Type::kStream},
    {&kStreamReadCommands, Type::kStream},
    {&kStreamGroupCommands, Type::kStream},
    {&kStreamClaimCommands, Type::kStream},
    {&kStreamProducerCommands, Type::kStream},
    {&kStreamReleaseCommands, Type::kStream},
    {&kStreamInfoCommands, Type::kStream},
    {&kBitmapCommands, Type::kString},
    {&kBitfieldCommands, Type::kString},
    {&kHyperLogLogCommands, Type::kString},
    {&kHyperLogLogDebugCommands, Type::kString},
    {&kListBlockingCommands, Type::kList},
    {&kListCommands, Type::kList},
    {&kListEditCommands, Type::kList},
    {&kListMoveCommands, Type::kList},
    {&kZsetBlockingCommands, Type::kZset},
    {&kZsetCommands, Type::kZset},
    {&kZsetRangeCommands, Type::kZset},
    {&kZsetPopCommands, Type::kZset},
    {&kZsetAlgebraCommands, Type::kZset},
    {&kZsetExpiryCommands, Type::kZset},
    {&kGeoCommands, Type::kZset},
    {&kGeoSearchCommands, Type::kZset},
    {&kJsonReadCommands, Type::kJson},
    {&kJsonSetCommands, Type::kJson},
    {&kJsonScalarCommands, Type::kJson},
    {&kJsonArrayCommands, Type::kJson},
    {&kBloomCommands, Type::kBloom},
    {&kBloomReadCommands, Type::kBloom},
    {&kSuggestionCommands, Type::kSuggestions},
    {&kSearchIndexCommands},
    {&kSearchQueryCommands},
    {&kSearchExplainCommands},
    {&kSearchConfigCommands},
    {&kSearchClusterCommands},
    {&kSearchSynonymCommands},
    {&kKeyCommands},
    {&kBlessCommands},
    {&kDumpCommands},
    {&kMigrateCommands},
    {&kSortCommands},
    {&kExpireCommands},
    {&kScanCommands},
    {&kDatabaseCommands},
    {&kConnectionCommands},
    {&kClientCommands},
    {&kIntrospectionCommands},
    {&kConfigCommands},
    {&kServerCommands},
    {&kReplicationCommands},
    {&kClusterCommands},
    {&kAclCommands},
    {&kSmallCommands},
    {&kCommandLogCommands},
    {&kHotkeysCommands},
    {&kLatencyCommands},
    {&kMonitorCommands},
    {&kPubsubCommands},
    {&kSaveCommands},
    {&kScriptCommands},
    {&kFunctionCommands},
    {&kMapCommands},
    {&kMapWalkCommands},
    {&kStoreCommands},
    {&kTransactionCommands},
    {&kMemoryCommands},
    {&kDebugCommands},
    // clang-format on
};
static_assert(std::ranges::all_of(kTypeRows,
                                  [](const TypeRow& row) {
                                    return std::ranges::count(kFamilies, row.type,
                                                              &CommandFamily::type) > 0;
                                  }),
              "each Type needs commands");

}  // namespace

std::span<const CommandFamily> command_families() { return kFamilies; }

}  // namespace cobnut
