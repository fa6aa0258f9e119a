// XNACK: a consumer gives pending entries back to its group.
#include "base/text.h"
#include "command_api/arguments.h"
#include "command_api/changes/effects.h"
#include "commands/families.h"
#include "commands/stream/stream_parts.h"
#include "server_state/server.h"

namespace cobnut {
namespace {

struct NackArguments {
  bool is_silent = false;              // the last delivery does not count
  std::optional<uint64_t> deliveries;  // The delivery count that FATAL or RETRYCOUNT sets.
  bool force = false;
  std::span<const Bytes> ids;
};

std::optional<NackArguments> parse_nack(Context& cx, Args args) {
  NackArguments arguments{.is_silent = equal_ignore_case(args[3], "silent")};
  if (equal_ignore_case(args[3], "fatal")) {
    arguments.deliveries = PendingEntry::kDeliveriesMax;
  } else if (!arguments.is_silent && !equal_ignore_case(args[3], "fail")) {
    return nothing(cx, err::kNackMode);
  }
  for (size_t i = 4; i < args.size(); i++) {
    const bool more = i + 1 < args.size();
    if (equal_ignore_case(args[i], "force")) {
      arguments.force = true;
    } else if (equal_ignore_case(args[i], "ids") && more) {
      const int64_t count = parse_int(args[++i]).value_or(0);
      if (count < 1 || count > INT32_MAX) return nothing(cx, err::kNackNumids);
      if (static_cast<size_t>(count) >= args.size() - i)
        return nothing(cx, err::kNackNumidsMismatch);
      arguments.ids = args.argv().subspan(i + 1, static_cast<size_t>(count));
      i += arguments.ids.size();
    } else if (equal_ignore_case(args[i], "retrycount") && more) {
      const std::optional<int64_t> count = integer_argument(cx, args[++i]);
      if (!count) return std::nullopt;
      if (*count < 0) return nothing(cx, err::kNackRetryCount);
      arguments.deliveries = static_cast<uint64_t>(*count);
    } else {
      cx.reply.error_format(err::kNackOption, shown_size(args[i]), args[i].data());
      return std::nullopt;
    }
  }
  if (arguments.ids.empty()) return nothing(cx, err::kNackNoIds);
  return arguments;
}

// False: the entry is not pending, and FORCE does not make it so.
bool release_entry(StreamValue& stream, ConsumerGroup& group, const NackArguments& arguments,
                   StreamId id) {
  const std::optional<PendingEntry> pending = group.find_pending(id);
  if (!pending && !(arguments.force && stream.contains(id))) return false;
  uint64_t deliveries = pending ? std::min(pending->deliveries, PendingEntry::kDeliveriesMax) : 0;
  if (arguments.is_silent && deliveries > 0) deliveries--;
  group.release(stream, id, arguments.deliveries.value_or(deliveries));
  return true;
}

// Each record has entries with the same count, so that replication/master/converter.cc can make an
// XCLAIM of it. That relies on the order of these arguments.
void record_released(Context& cx, const Key& key, const ConsumerGroup& group,
                     std::span<const StreamId> ids) {
  if (cx.keys.effects() == nullptr) return;
  while (!ids.empty()) {
    const uint64_t deliveries = group.find_pending(ids[0])->deliveries;
    size_t alike = 1;
    while (alike < ids.size() && group.find_pending(ids[alike])->deliveries == deliveries) alike++;
    record_ids(cx, key,
               {"XNACK", key.bytes, group.name(), "FAIL", "RETRYCOUNT", std::to_string(deliveries),
                "FORCE", "IDS", std::to_string(alike)},
               ids.first(alike));
    ids = ids.subspan(alike);
  }
}

void cmd_xnack(Context& cx, Args args) {
  StreamValue* stream = nullptr;
  if (!edit_stream(cx, args.key(), &stream)) return;
  ConsumerGroup* const group = stream != nullptr ? stream->find_group(args[2]) : nullptr;
  if (group == nullptr) return reply_no_group(cx, err::kNoKeyOrGroup, args[1], args[2]);
  const std::optional<NackArguments> arguments = parse_nack(cx, args);
  if (!arguments) return;
  const auto ids = stream_id_arguments(cx, arguments->ids);
  if (!ids) return;
  std::vector<StreamId> released;
  for (const StreamId id : *ids) {
    if (release_entry(*stream, *group, *arguments, id)) released.push_back(id);
  }
  if (!released.empty()) {
    stream_changed(cx, args.key(), Event::kNone);
    record_released(cx, args.key(), *group, released);
  }
  cx.reply.integer(static_cast<int64_t>(released.size()));
}

constexpr CommandSpec kStreamReleaseRows[] = {
    {.name = "xnack",
     .run = cmd_xnack,
     .arity = -7,
     .flags = kWrite | kFast,
     .key_flags = "RW update",
     .since = "8.8.0",
     .complexity = "O(log N) for each entry, where N is the number of pending ones",
     .summary = "Gives pending entries back to their group, so that any consumer can claim them.",
     .syntax = "key group mode{SILENT | FAIL | FATAL} IDS ids{numids:integer id...} [RETRYCOUNT "
               "count] [FORCE]"},
};

}  // namespace

constinit const std::span<const CommandSpec> kStreamReleaseCommands =
    command_rows<kStreamReleaseRows, kStreamGroup>();

}  // namespace cobnut
