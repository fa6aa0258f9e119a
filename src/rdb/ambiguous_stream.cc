#include "rdb/ambiguous_stream.h"

#include <vector>

#include "base/assert.h"
#include "base/numbers.h"
#include "rdb/reader.h"
#include "rdb/stream_codec.h"
#include "rdb/writer.h"
#include "types/listpack/backlen.h"
#include "types/stream/stream.h"

namespace cobnut::rdb {
namespace {

// Valkey and Cobnut report a redis_version too.
listpack::Backlen backlen_of_server(Bytes info) {
  const auto value_after = [info](Bytes label) {
    const size_t at = info.find(label);
    const Bytes rest = at == Bytes::npos ? Bytes() : info.substr(at + label.size());
    return rest.substr(0, rest.find('\r'));
  };
  if (!value_after("\ncobnut_version:").empty()) return listpack::Backlen::kWide;
  const Bytes valkey = value_after("\nvalkey_version:");
  return valkey.empty() ? listpack::backlen_of_redis(value_after("\nredis_version:"))
                        : listpack::backlen_of_valkey(valkey);
}

std::string stream_id_text(StreamId id) {
  char text[kStreamIdTextMax];
  return {text, format_stream_id(id, text)};
}

bool commands_can_rebuild(const StreamValue& stream) {
  if (stream.max_deleted_id() > stream.last_id() || stream.entries_added() < stream.length() ||
      stream.entries_added() > INT64_MAX)
    return false;
  StreamValue::Reader reader(stream, kStreamIdMin, kStreamIdMax);
  for (StreamEntry entry; reader.next(&entry);)
    if (entry.id == kStreamIdMin || entry.fields() == 0) return false;
  return true;
}

// `groups` is all that follows the counters. The count of added entries stays, since no group may
// have read more than that.
std::string body_without_entries(char type, const StreamValue& stream, Bytes groups) {
  constexpr int kZeroLengths = 8;  // blocks, entries, and the last, first and highest deleted id
  Writer out(LongTexts::kPlain);
  out.fixed(type);
  for (int i = 0; i < kZeroLengths; i++) out.length(0);
  out.length(stream.entries_added());
  out.raw(groups);
  return out.take();
}

void add_stream_entries(Bytes key, const StreamValue& stream,
                        const std::function<void(std::span<const Bytes>)>& run) {
  StreamValue::Reader reader(stream, kStreamIdMin, kStreamIdMax);
  std::vector<Bytes> argv;
  std::string digits;
  for (StreamEntry entry; reader.next(&entry);) {
    const std::string id = stream_id_text(entry.id);
    argv = {"XADD", key, id};
    digits.resize(entry.fields() * kIntTextMax);
    char* room = digits.data();
    entry.for_each([&](Bytes field, const listpack::Value& value) {
      argv.insert(argv.end(), {field, value.text(room)});
      room += kIntTextMax;
    });
    run(argv);
  }
  const std::string last = stream_id_text(stream.last_id());
  const std::string added = std::to_string(stream.entries_added());
  const std::string deleted = stream_id_text(stream.max_deleted_id());
  argv = {"XSETID", key, last, "ENTRIESADDED", added, "MAXDELETEDID", deleted};
  run(argv);
}

}  // namespace

bool is_ambiguous_stream(Bytes body) {
  if (!body.starts_with(static_cast<char>(ValueType::kStreamListpacks2)) &&
      !is_extended_stream(body))
    return false;
  Reader in(body.substr(1));
  std::string scratch;
  for (uint64_t blocks = in.length(); blocks > 0 && !in.failed(); blocks--) {
    in.skip_text();  // the first id
    Reader at_pack = in;
    if (in.skip_text() > listpack::kAmbiguousEntryBytesMin &&
        listpack::has_ambiguous_entry(at_pack.text(&scratch)))
      return true;
  }
  return false;
}

std::string payload_for_server(Bytes payload, Bytes info) {
  const listpack::Backlen backlen = backlen_of_server(info);
  Reader in(payload);
  Writer out;
  out.fixed(in.byte());
  const uint64_t blocks = in.length();
  out.length(blocks);
  std::string scratch;
  for (uint64_t i = 0; i < blocks; i++) {
    out.text(in.text(&scratch));  // the first id
    out.text(listpack::with_backlen(in.text(&scratch), backlen, &scratch));
  }
  out.raw(in.raw(in.left() - kFooterBytes));
  out.needs_version(in.fixed<uint16_t>());
  ASSERT(!in.failed());
  out.finish();
  return out.take();
}

bool rebuild_stream(Bytes key, Bytes body, const std::function<void(Bytes)>& restore,
                    const std::function<void(std::span<const Bytes>)>& run) {
  bool can_rebuild = false;
  visit_stream_entries(body, [&](const StreamValue& stream, Bytes groups) {
    can_rebuild = commands_can_rebuild(stream);
    if (!can_rebuild) return;
    restore(body_without_entries(body[0], stream, groups));
    add_stream_entries(key, stream, run);
  });
  return can_rebuild;
}

}  // namespace cobnut::rdb
