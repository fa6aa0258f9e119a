#include "main/check/keys/elements.h"

#include <algorithm>
#include <iterator>
#include <map>
#include <utility>

#include "base/numbers.h"
#include "main/check/keys/trial_keyspace.h"
#include "rdb/codec.h"
#include "rdb/writer.h"
#include "types/stream/stream.h"

namespace cobnut::check {
namespace {

constexpr int64_t kElementsAtOnce = 500;
constexpr int64_t kElementsMaxWithoutSize = 1000;
constexpr double kPartBytesMax = 256 << 10;  // It bounds the time for which the server is busy.

struct Elements {
  std::string body;
  int64_t count = 0;
};

using ReadElements = Result<Elements> (*)(KeyNode& master, const SampledKey& key, int64_t count);

void begin_body(rdb::Writer& out, rdb::ValueType type, size_t count) {
  out.type(type);
  out.length(count);
}

Result<Elements> read_string(KeyNode& master, const SampledKey& key, int64_t length) {
  Result<Answer> text = master.ask(key.db, {"GETRANGE", key.name, "0", to_text(length - 1)});
  RETURN_IF_ERROR(text);
  if (text->is_error()) return Elements();
  rdb::Writer out(rdb::LongTexts::kPlain);
  out.type(rdb::ValueType::kString);
  out.text(text->text);
  return Elements{out.take(), length};
}

Result<Elements> read_list(KeyNode& master, const SampledKey& key, int64_t count) {
  Result<Answer> range = master.ask(key.db, {"LRANGE", key.name, "0", to_text(count - 1)});
  RETURN_IF_ERROR(range);
  rdb::Writer out(rdb::LongTexts::kPlain);
  begin_body(out, rdb::ValueType::kList, range->elements.size());
  for (const Answer& element : range->elements) out.text(element.text);
  return Elements{out.take(), std::ssize(range->elements)};
}

using Members = std::map<std::string, std::string>;  // with their values or scores, if any

Result<Members> scan_members(KeyNode& master, const SampledKey& key, int64_t count) {
  const size_t step = key.type == "set" ? 1 : 2;
  const char* const command = key.type == "set" ? "SSCAN" : key.type == "hash" ? "HSCAN" : "ZSCAN";
  Members members;
  std::string cursor = "0";
  do {
    const int64_t wanted = std::min(count - std::ssize(members), kElementsAtOnce);
    Result<Answer> page = master.ask(key.db, {command, key.name, cursor, "COUNT", to_text(wanted)});
    RETURN_IF_ERROR(page);
    if (page->elements.size() != 2) break;
    cursor = page->elements[0].text;
    const std::vector<Answer>& found = page->elements[1].elements;
    for (size_t i = 0; i + step <= found.size() && std::ssize(members) < count; i += step)
      members[found[i].text] = step == 2 ? found[i + 1].text : "";
  } while (cursor != "0" && std::ssize(members) < count);
  return members;
}

template <rdb::ValueType kType>
Result<Elements> read_members(KeyNode& master, const SampledKey& key, int64_t count) {
  Result<Members> members = scan_members(master, key, count);
  RETURN_IF_ERROR(members);
  rdb::Writer out(rdb::LongTexts::kPlain);
  begin_body(out, kType, members->size());
  for (const auto& [member, value] : *members) {
    out.text(member);
    if (kType == rdb::ValueType::kHash) out.text(value);
    if (kType == rdb::ValueType::kZset2) out.double_binary(parse_double(value).value_or(0));
  }
  return Elements{out.take(), std::ssize(*members)};
}

// An entry is its id, and an array of fields and values.
void append_entry(StreamValue& stream, const Answer& entry) {
  if (entry.elements.size() != 2) return;
  const std::optional<StreamId> id = parse_stream_id(entry.elements[0].text, 0);
  std::vector<Bytes> pairs;
  for (const Answer& text : entry.elements[1].elements) pairs.emplace_back(text.text);
  if (id && *id > stream.last_id() && !pairs.empty() && pairs.size() % 2 == 0)
    stream.append(*id, pairs, StreamLimits());
}

// The RDB form of a stream is too intricate to write here, so a real stream is built and saved.
Result<Elements> read_stream(KeyNode& master, const SampledKey& key, int64_t count) {
  Result<Answer> range =
      master.ask(key.db, {"XRANGE", key.name, "-", "+", "COUNT", to_text(count)});
  RETURN_IF_ERROR(range);
  const Options options;
  TrialKeyspace trial(options);
  Keyspace& keyspace = trial.keyspace();
  auto* const stream = new StreamValue(keyspace.heap());
  rdb::Loaded built(keyspace);
  built.value = {.type = Type::kStream, .encoding = Encoding::kStream, .collection = stream};
  for (const Answer& entry : range->elements) append_entry(*stream, entry);
  const Key name{Bytes("stream")};
  if (keyspace.put(0, name, Found(), built.value, kNoExpiry, Event::kNone) != WriteResult::kOk)
    return Elements();
  built.stored();
  Elements elements{.count = static_cast<int64_t>(stream->length())};
  rdb::append_value_body(elements.body, *keyspace.stored(0, name).entry);
  return elements;
}

struct ElementType {
  Bytes name;
  const char* length_command;
  ReadElements read;
};
constexpr ElementType kElementTypes[] = {{"string", "STRLEN", read_string},
                                         {"list", "LLEN", read_list},
                                         {"set", "SCARD", read_members<rdb::ValueType::kSet>},
                                         {"zset", "ZCARD", read_members<rdb::ValueType::kZset2>},
                                         {"hash", "HLEN", read_members<rdb::ValueType::kHash>},
                                         {"stream", "XLEN", read_stream}};

// Returns how many elements to read: all, a half, a quarter and so on. It is 0 if a single element
// is too large.
int64_t count_to_read(int64_t length, double bytes) {
  if (bytes > 0 && bytes <= kWholeValueBytesMax) return length;
  const double count_max =
      bytes > 0 ? kPartBytesMax / bytes * static_cast<double>(length) : kElementsMaxWithoutSize;
  while (static_cast<double>(length) > count_max) length /= 2;
  return length;
}

}  // namespace

// Huge strings and huge elements take about their own bytes in any server.
Result<FetchedValue> read_elements(KeyNode& master, const SampledKey& key, double bytes) {
  const FetchedValue as_there{.other_bytes = bytes > kWholeValueBytesMax ? bytes : 0};
  const auto* const type = std::ranges::find(kElementTypes, key.type, &ElementType::name);
  if (type == std::end(kElementTypes)) return as_there;
  Result<Answer> answer = master.ask(key.db, {type->length_command, key.name});
  RETURN_IF_ERROR(answer);
  const int64_t length = answer->integer;
  if (answer->is_error() || length <= 0) return as_there;
  const bool is_string = key.type == "string";
  if (is_string && length > int64_t{kWholeValueBytesMax})
    return FetchedValue{.other_bytes = static_cast<double>(length)};
  const int64_t count = is_string ? length : count_to_read(length, bytes);
  if (count == 0) return as_there;
  Result<Elements> read = type->read(master, key, count);
  RETURN_IF_ERROR(read);
  if (read->count == 0) return as_there;
  return FetchedValue{std::move(read->body),
                      static_cast<double>(length) / static_cast<double>(read->count)};
}

}  // namespace cobnut::check
