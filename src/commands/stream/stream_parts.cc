#include "commands/stream/stream_parts.h"

#include "base/numbers.h"
#include "base/text.h"
#include "command_api/arguments.h"
#include "command_api/changes/effects.h"
#include "commands/command_memory.h"

namespace cobnut {
namespace {

std::optional<StreamId> with_error(Context& cx, std::optional<StreamId> id) {
  if (!id) cx.reply.error(err::kStreamId);
  return id;
}

}  // namespace

std::optional<StreamId> stream_id_argument(Context& cx, Bytes text, uint64_t missing_seq) {
  return with_error(cx, parse_stream_id(text, missing_seq));
}

std::optional<StreamId> any_stream_id_argument(Context& cx, Bytes text, uint64_t missing_seq) {
  if (text == "-") return kStreamIdMin;
  if (text == "+") return kStreamIdMax;
  return stream_id_argument(cx, text, missing_seq);
}

std::optional<std::vector<StreamId>> stream_id_arguments(Context& cx, std::span<const Bytes> argv) {
  std::vector<StreamId> ids;
  ids.reserve(argv.size());
  for (const Bytes arg : argv) {
    const std::optional<StreamId> id = stream_id_argument(cx, arg);
    if (!id) return std::nullopt;
    ids.push_back(*id);
  }
  return ids;
}

std::optional<StreamId> interval_start(Context& cx, Bytes text) {
  const bool open = text.size() > 1 && text[0] == '(';
  if (!open) return any_stream_id_argument(cx, text, 0);
  const std::optional<StreamId> id = stream_id_argument(cx, text.substr(1), 0);
  if (!id || *id != kStreamIdMax) return id ? std::optional(id->next()) : id;
  return nothing(cx, err::kIntervalStart);
}

std::optional<StreamId> interval_end(Context& cx, Bytes text) {
  const bool open = text.size() > 1 && text[0] == '(';
  if (!open) return any_stream_id_argument(cx, text, UINT64_MAX);
  const std::optional<StreamId> id = stream_id_argument(cx, text.substr(1), UINT64_MAX);
  if (!id || !id->zero()) return id ? std::optional(id->previous()) : id;
  return nothing(cx, err::kIntervalEnd);
}

void reply_stream_id(Context& cx, StreamId id) {
  char text[kStreamIdTextMax];
  cx.reply.bulk({text, format_stream_id(id, text)});
}

void reply_stream_entry(Context& cx, const StreamEntry& entry, StreamIdText& ids, size_t more) {
  cx.reply.array(2 + more);
  cx.reply.bulk(ids.of(entry.id));
  cx.reply.array(2 * entry.fields());
  entry.for_each([&](Bytes field, const listpack::Value& value) {
    cx.reply.bulk(field);
    value.is_integer ? cx.reply.bulk_integer(value.integer) : cx.reply.bulk(value.bytes);
  });
}

bool find_stream(Context& cx, const Key& key, StreamValue** stream) {
  const Found found = cx.keys.find(key);
  if (!type_or_absent(cx, found, Type::kStream)) return false;
  *stream = stream_of(found);
  return true;
}

bool edit_stream(Context& cx, const Key& key, StreamValue** stream) {
  const Found found = cx.keys.edit(key);
  if (!type_or_absent(cx, found, Type::kStream)) return false;
  *stream = stream_of(found);
  return true;
}

bool put_stream(Context& cx, const Key& key, StreamValue* stream, Event event) {
  const Value value{.type = Type::kStream, .encoding = Encoding::kStream, .collection = stream};
  const WriteResult result = cx.keys.put(key, cx.keys.edit(key), value, kNoExpiry, event);
  if (result != WriteResult::kOk) cx.keys.at(key).heap().discard(stream);
  return written(cx, result);
}

SeenConsumer see_consumer(Context& cx, StreamValue& stream, ConsumerGroup& group, Bytes name) {
  const int64_t now_ms = cx.keys.now_ms();
  Consumer* consumer = group.find_consumer(name);
  const bool created = consumer == nullptr;
  if (created) consumer = group.create_consumer(stream, name, now_ms);
  consumer->seen_ms = now_ms;
  return {consumer, created};
}

bool reserve_for_deliveries(Context& cx, size_t entries) {
  constexpr size_t kBytesPerEntry = 192;  // its pending entry, and its id as a number and as text
  constexpr size_t kRecordedIdBytes = 20;
  return reserve_for_write(cx, entries * kBytesPerEntry, entries * kRecordedIdBytes);
}

void record_ids(Context& cx, const Key& key, std::vector<Bytes> command,
                std::span<const StreamId> ids) {
  if (cx.keys.effects() == nullptr || ids.empty()) return;
  std::vector<std::string> texts;
  texts.reserve(ids.size());
  for (const StreamId id : ids) texts.push_back(stream_id_text(id));
  command.insert(command.end(), texts.begin(), texts.end());
  cx.keys.effects()->write(cx.keys, key, command);
}

void record_pending(Context& cx, const Key& key, const ConsumerGroup& group,
                    std::span<const StreamId> ids) {
  if (cx.keys.effects() == nullptr) return;
  while (!ids.empty()) {  // as many at once as were delivered alike
    const PendingEntry first = *group.find_pending(ids[0]);
    std::vector<std::string> texts;
    for (; !ids.empty(); ids = ids.subspan(1)) {
      const PendingEntry entry = *group.find_pending(ids[0]);
      if (entry.consumer != first.consumer || entry.delivered_ms != first.delivered_ms ||
          entry.deliveries != first.deliveries)
        break;
      texts.push_back(stream_id_text(ids[0]));
    }
    const std::string time = to_text(first.delivered_ms);
    const std::string deliveries = to_text(static_cast<int64_t>(first.deliveries));
    std::vector<Bytes> argv = {"XCLAIM", key.bytes, group.name(), first.consumer->name(), "0"};
    argv.insert(argv.end(), texts.begin(), texts.end());
    argv.insert(argv.end(), {"TIME", time, "RETRYCOUNT", deliveries, "FORCE", "JUSTID"});
    cx.keys.effects()->write(cx.keys, key, argv);
  }
}

void record_consumer(Context& cx, const Key& key, const ConsumerGroup& group, Bytes consumer) {
  if (cx.keys.effects() == nullptr) return;
  cx.keys.effects()->write(cx.keys, key,
                           {"XGROUP", "CREATECONSUMER", key.bytes, group.name(), consumer}, 2);
}

void record_read_position(Context& cx, const Key& key, const ConsumerGroup& group) {
  if (cx.keys.effects() == nullptr) return;
  cx.keys.effects()->write(
      cx.keys, key,
      {"XGROUP", "SETID", key.bytes, group.name(), stream_id_text(group.last_id), "ENTRIESREAD",
       to_text(group.entries_read)},
      2);
}

void reply_no_group(Context& cx, const char* format, Bytes a, Bytes b) {
  cx.reply.error_format(format, shown_size(a), a.data(), shown_size(b), b.data());
}

std::optional<StreamReferences> stream_references(Bytes arg) {
  if (equal_ignore_case(arg, "keepref")) return StreamReferences::kKeep;
  if (equal_ignore_case(arg, "delref")) return StreamReferences::kDelete;
  if (equal_ignore_case(arg, "acked")) return StreamReferences::kAcknowledged;
  return std::nullopt;
}

std::optional<DeleteArguments> delete_arguments(Context& cx, std::span<const Bytes> argv) {
  DeleteArguments arguments;
  bool references_given = false;
  std::span<const Bytes> ids;
  for (size_t i = 0; i < argv.size(); i++) {
    if (equal_ignore_case(argv[i], "ids") && i + 1 < argv.size()) {
      const std::optional<int64_t> count = bounded_argument(cx, argv[++i], err::kNumids, 1);
      if (!count) return std::nullopt;
      if (static_cast<uint64_t>(*count) > argv.size() - i - 1)
        return nothing(cx, err::kNumidsMismatch);
      ids = argv.subspan(i + 1, static_cast<size_t>(*count));
      i += ids.size();
      continue;
    }
    const std::optional<StreamReferences> references = stream_references(argv[i]);
    if (!references || references_given) return nothing(cx, err::kSyntax);
    arguments.references = *references;
    references_given = true;
  }
  if (ids.empty()) return nothing(cx, err::kIdsRequired);
  std::optional<std::vector<StreamId>> parsed = stream_id_arguments(cx, ids);
  if (!parsed) return std::nullopt;
  arguments.ids = std::move(*parsed);
  return arguments;
}

}  // namespace cobnut
