// Streams: their blocks as listpacks of the published layout, as Redis 7.0 writes them; then ids
// and counts, groups, pending entries, consumers. An extended stream has the form of Redis 8.8,
// which adds released entries and producers. A reader that lacks it gets the fallback: no
// producers, and the released entries belong to the consumer without a name, idle since 1970.
#include "rdb/stream_codec.h"

#include <algorithm>
#include <bit>
#include <cstring>
#include <string>
#include <vector>

#include "memory/large.h"
#include "rdb/codec.h"
#include "rdb/outline.h"
#include "rdb/packs.h"
#include "types/stream/stream.h"
#include "types/stream/stream_listpack.h"

namespace cobnut::rdb {
namespace {

constexpr size_t kRawIdBytes = 16;  // milliseconds and number, both big endian
constexpr size_t kIdBytesMin = 2;   // as two lengths

StreamId id_of(Bytes raw) {
  uint64_t parts[2] = {};
  if (raw.size() == kRawIdBytes) memcpy(parts, raw.data(), kRawIdBytes);
  return {std::byteswap(parts[0]), std::byteswap(parts[1])};
}

// -- save

void save_id(Writer& out, StreamId id) {
  out.length(id.ms);
  out.length(id.seq);
}

void save_raw_id(Writer& out, StreamId id) {
  out.fixed(std::byteswap(id.ms));
  out.fixed(std::byteswap(id.seq));
}

// The width is a part of the gap, since a FrozenValue fills gaps with writers of its own.
template <listpack::Backlen kBacklen>
void fill_entries(Writer& out, const Gap& gap) {
  out.length(kRawIdBytes);
  save_raw_id(out, gap.first);
  std::string pack = listpack_of({gap.first, const_cast<char*>(gap.block)});
  const bool is_wide = kBacklen == listpack::Backlen::kWide;
  out.text(is_wide ? Bytes(pack) : listpack::with_backlen(pack, kBacklen, &pack));
}

void fill_pending(Writer& out, const Gap& gap) {
  for (size_t row = 0; row < PendingTable::leaf_rows(gap.block); row++) {
    const PendingEntry pending = PendingTable::entry_at(gap.block, row);
    save_raw_id(out, pending.id);
    out.fixed(pending.idle_since_ms());
    out.length(pending.deliveries);
  }
}

void fill_pending_ids(Writer& out, const Gap& gap) {
  for (size_t row = 0; row < PendingTable::leaf_rows(gap.block); row++)
    save_raw_id(out, PendingTable::id_at(gap.block, row));
}

// About what save_stream() writes, and rather more.
size_t saved_bytes(const StreamValue& stream) {
  constexpr size_t kBesideBlock = 24;   // its id, and two lengths
  constexpr size_t kPendingBytes = 42;  // its id twice, a time and a count
  size_t bytes = 0;
  for (auto block = stream.block_index().first(); block; block.next())
    bytes += block->pack_bytes() + kBesideBlock;
  for (auto group = stream.groups().first(); group; group.next())
    bytes += (*group)->pending().size() * kPendingBytes;
  return bytes;
}

void save_released(Writer& out, const ConsumerGroup& group) {
  for (auto at = group.released().first(); at; at.next()) save_raw_id(out, at->id);
}

// Whether the fallback has one more consumer than the group. It comes first, by its name.
bool lacks_nameless(const ConsumerGroup& group) {
  return !group.released().empty() && group.find_consumer("") == nullptr;
}

void save_consumer(Writer& out, const ConsumerGroup& group, const Consumer& consumer,
                   bool is_extended, const AtGap& at_gap) {
  const bool takes_released = !is_extended && consumer.name().empty();
  out.text(consumer.name());
  out.fixed(consumer.seen_ms);
  if (is_extended) out.fixed(consumer.active_ms);
  out.length(consumer.pending().size() + (takes_released ? group.released().size() : 0));
  consumer.pending().for_each_leaf([&](const char* leaf) { at_gap({fill_pending_ids, leaf}); });
  if (takes_released) save_released(out, group);
}

void save_group(Writer& out, const ConsumerGroup& group, bool is_extended, const AtGap& at_gap) {
  out.text(group.name());
  save_id(out, group.last_id);
  out.length(static_cast<uint64_t>(group.entries_read));
  out.length(group.pending().size());
  group.pending().for_each_leaf([&](const char* leaf) { at_gap({fill_pending, leaf}); });
  const bool adds_nameless = !is_extended && lacks_nameless(group);
  out.length(group.consumers().size() + (adds_nameless ? 1 : 0));
  if (adds_nameless) save_consumer(out, group, Consumer(), false, at_gap);
  for (auto consumer = group.consumers().first(); consumer; consumer.next())
    save_consumer(out, group, **consumer, is_extended, at_gap);
  if (!is_extended) return;
  out.length(group.released().size());
  save_released(out, group);
}

// Redis saves this for each stream that has never had a producer.
bool looks_unused(const Producers& producers) {
  return producers.limits == ProducerLimits() && producers.added == 0 &&
         producers.stored_iids() == 0;
}

void save_producers(Writer& out, const StreamValue& stream) {
  const Producers none;
  const Producers& producers = stream.producers() != nullptr ? *stream.producers() : none;
  out.length(static_cast<uint64_t>(producers.limits.seconds));
  out.length(static_cast<uint64_t>(producers.limits.iids));
  out.length(producers.by_name().size());
  for (auto at = producers.by_name().first(); at; at.next()) {
    out.text((*at)->name());
    out.length((*at)->iids.size());
    for (const Producers::Iid* iid = (*at)->oldest; iid != nullptr; iid = iid->newer) {
      out.text(iid->name());
      save_id(out, iid->entry);
    }
  }
  out.length(producers.added);
  out.length(producers.duplicates);
  if (stream.producers() != nullptr && looks_unused(producers)) out.aux_field(kOwnLimitsAux, "yes");
}

// Redis 7.0 has no place for them in the value.
void save_active_times(Writer& out, const StreamValue& stream) {
  std::string times;
  bool needed = false;
  for (auto group = stream.groups().first(); group; group.next()) {
    if (lacks_nameless(**group)) times.append(sizeof(int64_t), '\0');
    for (auto consumer = (*group)->consumers().first(); consumer; consumer.next()) {
      const int64_t active_ms = (*consumer)->active_ms;
      times.append(reinterpret_cast<const char*>(&active_ms), sizeof active_ms);
      needed = needed || active_ms != (*consumer)->seen_ms;
    }
  }
  if (needed) out.aux_field(kActiveTimesAux, times);
}

void write_stream(Writer& out, const StreamValue& stream) {
  out.expect(saved_bytes(stream));
  outline_stream(out, stream, [&out](const Gap& gap) { gap.fill(out); });
}

bool save_stream(Writer& out, const Entry& entry, int64_t) {
  write_stream(out, *static_cast<const StreamValue*>(entry.collection()));
  return true;
}

void digest_stream(Digest& digest, const Entry& entry, int64_t) {
  const auto& stream = *static_cast<const StreamValue*>(entry.collection());
  StreamValue::Reader reader(stream, kStreamIdMin, kStreamIdMax);
  char digits[kIntTextMax];
  StreamEntry each;
  while (reader.next(&each)) {
    digest.mix(std::to_string(each.id.ms) + "." + std::to_string(each.id.seq));
    each.for_each([&](Bytes field, const listpack::Value& value) {
      digest.mix(field);
      digest.mix(value.text(digits));
    });
  }
}

// -- load

StreamId load_id(Reader& in) { return {.ms = in.length(), .seq = in.length()}; }

bool load_blocks(Reader& in, StreamValue& stream) {
  const size_t blocks = in.count(1 + kRawIdBytes + 1);
  std::string id_scratch, pack_scratch;
  for (size_t i = 0; i < blocks; i++) {
    const Bytes first = in.text(&id_scratch);
    const std::optional<Bytes> pack = checked_listpack(in.text(&pack_scratch), &pack_scratch);
    if (!pack || first.size() != kRawIdBytes || !stream.add_block(id_of(first), *pack))
      return false;
    if (stream.plain_depth() != 0) in.forget_read();
  }
  return !in.failed();
}

bool load_metadata(Reader& in, ValueType type, StreamValue& stream) {
  StreamValue::Metadata metadata;
  metadata.length = in.length();
  metadata.last_id = load_id(in);
  metadata.entries_added = metadata.length;
  if (type != ValueType::kStreamListpacks) {
    load_id(in);  // the first, which follows from the blocks
    metadata.max_deleted_id = load_id(in);
    metadata.entries_added = in.length();
  }
  return !in.failed() && stream.set_metadata(metadata);
}

// What a group says of a pending entry; whose it is comes later.
struct Delivered {
  StreamId id;
  int64_t ms;
  uint64_t deliveries;
};

bool load_pending(Reader& in, std::vector<Delivered>& pending) {
  const size_t count = in.count(kRawIdBytes + sizeof(int64_t) + 1);
  for (size_t i = 0; i < count; i++) {
    const Delivered delivered{
        .id = id_of(in.raw(kRawIdBytes)), .ms = in.fixed<int64_t>(), .deliveries = in.length()};
    if (i > 0 && delivered.id <= pending.back().id) return false;
    pending.push_back(delivered);
  }
  return !in.failed();
}

// Reads `count` ids. False: an entry is not among the group's, or it is another consumer's. Without
// a consumer, the entries are released.
bool assign_pending(Reader& in, size_t count, Consumer* consumer, StreamValue& stream,
                    ConsumerGroup& group, const std::vector<Delivered>& pending) {
  for (size_t i = 0; i < count; i++) {
    const StreamId id = id_of(in.raw(kRawIdBytes));
    const auto at = std::ranges::lower_bound(pending, id, {}, &Delivered::id);
    if (at == pending.end() || at->id != id || group.find_pending(id)) return false;
    consumer != nullptr ? group.assign(stream, id, consumer, at->ms, at->deliveries)
                        : group.release(stream, id, at->deliveries);
  }
  return true;
}

bool load_consumer(Reader& in, ValueType type, StreamValue& stream, ConsumerGroup& group,
                   const std::vector<Delivered>& pending) {
  std::string scratch;
  const Bytes name = in.text(&scratch);
  const auto seen_ms = in.fixed<int64_t>();
  // Older forms do not tell; Redis 7.2 takes this for them as well.
  const int64_t active_ms =
      type >= ValueType::kStreamListpacks3 ? in.fixed<int64_t>() : std::max<int64_t>(seen_ms, 0);
  const size_t count = in.count(kRawIdBytes);
  if (in.failed() || group.find_consumer(name) != nullptr) return false;
  Consumer* consumer = group.create_consumer(stream, name, std::max<int64_t>(seen_ms, 0));
  consumer->active_ms = std::max(active_ms, Consumer::kNever);
  return assign_pending(in, count, consumer, stream, group, pending);
}

bool load_group(Reader& in, ValueType type, StreamValue& stream) {
  std::string scratch;
  const Bytes name = in.text(&scratch);
  const StreamId last_id = load_id(in);
  // May be anything, as XGROUP SETID takes anything.
  const int64_t entries_read = type == ValueType::kStreamListpacks
                                   ? stream.entries_up_to(last_id)
                                   : static_cast<int64_t>(in.length());
  std::vector<Delivered> pending;
  if (in.failed() || !load_pending(in, pending)) return false;
  ConsumerGroup* group = stream.create_group(name, last_id, entries_read);
  if (group == nullptr) return false;
  const size_t consumers = in.count(1 + sizeof(int64_t) + 1);
  for (size_t i = 0; i < consumers; i++)
    if (!load_consumer(in, type, stream, *group, pending)) return false;
  if (type >= ValueType::kStreamListpacks5 &&
      !assign_pending(in, in.count(kRawIdBytes), nullptr, stream, *group, pending))
    return false;
  return !in.failed() && group->pending().size() == pending.size();
}

// Takes the name of the auxiliary field, if it follows the value. Its text comes next.
bool take_aux_field(Reader& in, Bytes name) {
  Reader ahead = in;
  std::string scratch;
  if (ahead.left() == 0 || ahead.byte() != static_cast<uint8_t>(Opcode::kAuxiliary) ||
      ahead.text(&scratch) != name)
    return false;
  in = ahead;
  return true;
}

void load_producer(Reader& in, StreamValue& stream) {
  std::string name_scratch, iid_scratch;
  const Bytes name = in.text(&name_scratch);
  for (size_t left = in.count(1 + kIdBytesMin); left > 0 && !in.failed(); left--) {
    const Bytes iid = in.text(&iid_scratch);
    stream.producers()->add(stream, {name, iid}, load_id(in));
  }
}

bool load_producers(Reader& in, StreamValue& stream) {
  ProducerLimits limits;
  limits.seconds = static_cast<int64_t>(in.length());
  limits.iids = static_cast<int64_t>(in.length());
  if (limits.seconds < 1 || limits.seconds > ProducerLimits::kSecondsMax || limits.iids < 1 ||
      limits.iids > ProducerLimits::kIidsMax)
    return false;
  Producers& producers = stream.track_producers(limits);
  for (size_t left = in.count(2); left > 0 && !in.failed(); left--) load_producer(in, stream);
  producers.added = in.length();
  producers.duplicates = in.length();
  if (take_aux_field(in, kOwnLimitsAux)) {
    in.skip_text();
  } else if (looks_unused(producers)) {
    stream.drop_producers();
  }
  return !in.failed();
}

// False: they are not those of this stream's consumers.
bool load_active_times(Reader& in, StreamValue& stream) {
  if (!take_aux_field(in, kActiveTimesAux)) return true;
  std::string scratch;
  Reader times(in.text(&scratch));
  for (auto group = stream.groups().first(); group; group.next()) {
    for (auto consumer = (*group)->consumers().first(); consumer; consumer.next())
      (*consumer)->active_ms = std::max(times.fixed<int64_t>(), Consumer::kNever);
  }
  return !times.failed() && times.left() == 0;
}

bool read_stream(Reader& in, ValueType type, StreamValue& stream) {
  if (!load_blocks(in, stream) || !load_metadata(in, type, stream)) return false;
  const size_t groups = in.count(1 + kIdBytesMin + 2);
  for (size_t i = 0; i < groups; i++)
    if (!load_group(in, type, stream)) return false;
  if (type >= ValueType::kStreamListpacks4 && !load_producers(in, stream)) return false;
  return !in.failed() && load_active_times(in, stream);
}

bool load_stream(Reader& in, ValueType type, const Options&, Loaded& loaded) {
  auto* stream = new StreamValue(loaded.keyspace.heap());
  loaded.value = {.type = Type::kStream, .encoding = Encoding::kStream, .collection = stream};
  stream->set_plain_depth(loaded.plain_depths.stream);
  stream->set_loading(true);
  if (!read_stream(in, type, *stream)) return false;
  stream->set_loading(false);
  return true;
}

// Calls `use` with an empty stream that belongs to no shard, and then frees the stream.
void with_scratch_stream(const std::function<void(StreamValue&)>& use) {
  CollectionHeap heap(large_allocator(AllocatorKind::kPooled));
  auto* const stream = new StreamValue(heap);
  use(*stream);
  heap.discard(stream);
  while (heap.free_step()) {
  }
}

}  // namespace

void outline_stream(Writer& out, const Collection& value, const AtGap& at_gap) {
  const auto& stream = static_cast<const StreamValue&>(value);
  const bool reader_knows =
      out.deadlines() == Deadlines::kAll || out.deadlines() == Deadlines::kRedis88;
  const bool is_extended = reader_knows && stream.is_extended();
  if (!reader_knows && stream.is_extended()) out.note_losses(kLostStreamState);
  out.type(is_extended ? ValueType::kStreamListpacks5 : ValueType::kStreamListpacks2);
  if (is_extended) out.needs_version(kVersionExtendedStreams);
  out.length(stream.blocks());
  using enum listpack::Backlen;
  const auto fill = out.backlen() == kWide ? fill_entries<kWide> : fill_entries<kNarrow>;
  for (auto block = stream.block_index().first(); block; block.next()) {
    at_gap({.write = fill,
            .block = block->data,
            .first = block->first,
            .compressed_bytes = block->is_compressed() ? block->header().capacity : 0});
  }
  out.length(stream.length());
  save_id(out, stream.last_id());
  save_id(out, stream.first_id());
  save_id(out, stream.max_deleted_id());
  out.length(stream.entries_added());
  out.length(stream.groups().size());
  for (auto group = stream.groups().first(); group; group.next())
    save_group(out, **group, is_extended, at_gap);
  is_extended ? save_producers(out, stream) : save_active_times(out, stream);
}

std::string stream_fallback(Bytes body) {
  ASSERT(is_extended_stream(body));
  Writer out(LongTexts::kPlain, Deadlines::kNone);
  with_scratch_stream([&](StreamValue& stream) {
    Reader in(body.substr(1));
    ASSERT(read_stream(in, ValueType::kStreamListpacks5, stream));
    write_stream(out, stream);
  });
  return out.take();
}

void visit_stream_entries(Bytes body,
                          const std::function<void(const StreamValue&, Bytes groups)>& visit) {
  with_scratch_stream([&](StreamValue& stream) {
    Reader in(body);
    const auto type = static_cast<ValueType>(in.byte());
    ASSERT(load_blocks(in, stream) && load_metadata(in, type, stream));
    visit(stream, in.raw(in.left()));
  });
}

const Codec kStreamCodec = {
    .type = Type::kStream,
    .reads = reads({ValueType::kStreamListpacks, ValueType::kStreamListpacks2,
                    ValueType::kStreamListpacks3, ValueType::kStreamListpacks4,
                    ValueType::kStreamListpacks5}),
    .save = save_stream,
    .digest = digest_stream,
    .load = load_stream,
};

}  // namespace cobnut::rdb
