#include "commands/values.h"

#include <algorithm>

#include "command_api/arguments.h"
#include "compression/dictionary.h"
#include "keyspace/hashes/packed_hash.h"
#include "memory/large.h"
#include "memory/loan.h"
#include "server_state/server.h"
#include "types/list/list_value.h"

namespace cobnut {

std::optional<int> database_argument(Context& cx, Bytes text) {
  const std::optional<int64_t> value = database_number(cx, text);
  if (!value) return std::nullopt;
  if (*value >= 0 && *value < cx.server.options.current().databases)
    return static_cast<int>(*value);
  return nothing(cx, err::kDbIndex);
}

WriteResult put_string(Context& cx, Args args, const Key& key, Found found, Bytes arg,
                       int64_t expiry_ms, Event event) {
  Value value = string_value(arg);
  BigArg* const kept = args.big_arg(arg);
  if (kept == nullptr) [[likely]]
    return cx.keys.put(key, found, value, expiry_ms, event);
  const Keyspace& home = cx.keys.at(key);
  const bool takes = home.takes_blocks_of(large_allocator(AllocatorKind::kPooled));
  if (takes) value.block_bytes = arg.size();
  const WriteResult result = cx.keys.put(key, found, value, expiry_ms, event);
  if (takes && result == WriteResult::kOk && home.has_taken_block(cx.keys.db(), key)) kept->take();
  return result;
}

// The client is charged only for the text, though it keeps all of the block alive.
bool may_lend(const Entry& entry, Bytes text) {
  return entry.stores_text() && text.size() >= std::max(Loan::kLeastBytes, entry.block_bytes() / 2);
}

[[gnu::noinline]] void reply_from_block(Context& cx, const Entry& entry, Bytes text) {
  if (!may_lend(entry, text)) return cx.reply.bulk(text);
  cx.reply.bulk(text, Loan(entry.bytes().data(), entry.block_bytes()));
}

void reply_decoded(Context& cx, const Entry& entry) {
  if (!entry.is_cold_or_compressed()) return cx.reply.bulk_integer(entry.integer());
  ASSERT(!entry.is_cold());
  cx.reply.bulk_filled(entry.plain_size(),
                       [&](char* to) { compression::decompress(entry.stored(), to); });
}

Bytes encoding_name(const Entry& entry) {
  // Only DEBUG COMPRESS-ALL-STRINGS compresses such short strings.
  if (entry.is_compressed() && entry.plain_size() <= kEmbstrMax)
    return encoding_name(Encoding::kEmbstr);
  if (entry.is_packed_hash() && entry.hash_header().is_hashtable)
    return encoding_name(Encoding::kHashtable);
  return encoding_name(entry.type() == Type::kList ? list_encoding(entry) : entry.hot_encoding());
}

}  // namespace cobnut
