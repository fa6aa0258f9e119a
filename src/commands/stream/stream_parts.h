// What the commands of streams share: ids, ranges and entries between a request, a stream and a
// reply. Each that can fail writes the error reply itself.
#pragma once

#include <algorithm>
#include <optional>
#include <string>
#include <vector>

#include "command_api/arguments.h"
#include "command_api/command.h"
#include "types/stream/stream.h"

namespace cobnut {

// "ms-seq" or "ms"; "-" and "+" are refused.
std::optional<StreamId> stream_id_argument(Context& cx, Bytes text, uint64_t missing_seq = 0);
// All of `argv`, before anything changes.
std::optional<std::vector<StreamId>> stream_id_arguments(Context& cx, std::span<const Bytes> argv);
// The ends of an interval: also "-", "+" and "(id", which is not part of it.
std::optional<StreamId> interval_start(Context& cx, Bytes text);
std::optional<StreamId> interval_end(Context& cx, Bytes text);
// "-" and "+" are fine, "(" is not.
std::optional<StreamId> any_stream_id_argument(Context& cx, Bytes text, uint64_t missing_seq);

void reply_stream_id(Context& cx, StreamId id);
// [id, [field, value, ...]], to which the caller adds `more` elements. `ids`: of this reply.
void reply_stream_entry(Context& cx, const StreamEntry& entry, StreamIdText& ids, size_t more = 0);
inline void reply_stream_entry(Context& cx, const StreamEntry& entry) {
  StreamIdText ids;
  reply_stream_entry(cx, entry, ids);
}
// Entries in [first, last] as an array, at most `limit` (0: all), and visit(id) of each, which may
// change groups but no entries.
template <typename Visit>
void reply_stream_range(Context& cx, const StreamValue& stream, StreamId first, StreamId last,
                        size_t limit, bool backward, Visit visit) {
  // Their number comes before them: a few are read ahead, what follows them is counted. An entry of
  // a compressed block does not outlive the next one (Z8).
  constexpr size_t kAheadMax = 16;
  StreamEntry ahead[kAheadMax];
  size_t ahead_max = limit != 0 ? std::min(limit, kAheadMax) : kAheadMax;
  if (stream.compressed_blocks() > 0) ahead_max = 1;
  size_t read = 0, more = 0;
  StreamValue::Reader reader(stream, first, last, backward);
  while (read < ahead_max && reader.next(&ahead[read])) read++;
  if (read == ahead_max && read != limit) {
    const StreamId id = ahead[read - 1].id;
    if (id != (backward ? first : last))
      more = stream.count(backward ? first : id.next(), backward ? id.previous() : last,
                          limit != 0 ? limit - read : 0);
  }
  cx.reply.array(read + more);
  StreamIdText ids;
  for (size_t i = 0; i < read; i++) {
    reply_stream_entry(cx, ahead[i], ids);
    visit(ahead[i].id);
  }
  for (StreamEntry entry; more > 0; more--) {
    ASSERT(reader.next(&entry));
    reply_stream_entry(cx, entry, ids);
    visit(entry.id);
  }
}
inline void reply_stream_range(Context& cx, const StreamValue& stream, StreamId first,
                               StreamId last, size_t limit, bool backward = false) {
  reply_stream_range(cx, stream, first, last, limit, backward, [](StreamId) {});
}

inline StreamValue* stream_of(Found found) {
  return found ? static_cast<StreamValue*>(found->collection()) : nullptr;
}
// The stream of a key; nullptr in *stream: no such key. False: another type.
bool find_stream(Context& cx, const Key& key, StreamValue** stream);
bool edit_stream(Context& cx, const Key& key, StreamValue** stream);
// A stream that was made for this key. False: no memory; it is gone then.
bool put_stream(Context& cx, const Key& key, StreamValue* stream, Event event);
inline void stream_changed(Context& cx, const Key& key, Event event) {
  cx.keys.at(key).committed(cx.keys.db(), key, event);
}

// A consumer that sent a command: made if it is not there, and seen now.
struct SeenConsumer {
  Consumer* consumer;
  bool created;
};
SeenConsumer see_consumer(Context& cx, StreamValue& stream, ConsumerGroup& group, Bytes name);

// -- records (command_api/changes/effects.h)
inline std::string stream_id_text(StreamId id) {
  char text[kStreamIdTextMax];
  return {text, format_stream_id(id, text)};
}
// Reserves memory for a command that makes so many entries pending, or claims them. False: the
// error is replied.
bool reserve_for_deliveries(Context& cx, size_t entries);
// "XDEL key id ...", "XACK key group id ...": `command` are the arguments before the ids.
void record_ids(Context& cx, const Key& key, std::vector<Bytes> command,
                std::span<const StreamId> ids);
// What these entries, which are pending, are now: XCLAIM.
void record_pending(Context& cx, const Key& key, const ConsumerGroup& group,
                    std::span<const StreamId> ids);
void record_consumer(Context& cx, const Key& key, const ConsumerGroup& group, Bytes consumer);
// How far the group has read: XCLAIM does not tell it.
void record_read_position(Context& cx, const Key& key, const ConsumerGroup& group);

// Both name two arguments of the request in an error.
void reply_no_group(Context& cx, const char* format, Bytes a, Bytes b);

// KEEPREF, DELREF, ACKED of Redis 8.2.
std::optional<StreamReferences> stream_references(Bytes arg);

// XDELEX and XACKDEL: [KEEPREF | DELREF | ACKED] IDS numids id [id ...].
struct DeleteArguments {
  StreamReferences references = StreamReferences::kKeep;
  std::vector<StreamId> ids;
};
std::optional<DeleteArguments> delete_arguments(Context& cx, std::span<const Bytes> argv);

}  // namespace cobnut
