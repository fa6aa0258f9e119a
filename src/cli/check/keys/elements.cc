#include "cli/check/keys/elements.h"

#include <algorithm>
#include <cmath>
#include <iterator>
#include <map>
#include <optional>
#include <random>
#include <utility>

#include "base/numbers.h"
#include "cli/check/keys/element_sizes.h"
#include "cli/check/keys/field_ttls.h"
#include "cli/check/keys/stream_groups.h"
#include "cli/check/keys/stream_probes.h"
#include "cli/check/keys/trial_keyspace.h"
#include "rdb/codec.h"
#include "rdb/writer.h"
#include "types/stream/stream.h"

namespace cobnut::cli::check {
namespace {

constexpr int64_t kElementsAtOnce = 500;
constexpr int64_t kElementsMaxWithoutSize = 1000;
constexpr double kPartBytesMax = 256 << 10;  // It bounds the time for which the server is busy.
constexpr int64_t kPiecesMin = 64;  // A part is read in so many pieces, if it has as many elements.
constexpr int64_t kElementsMaxOfUneven = 1 << 17;
// Above these errors, more elements are read, and the result is doubtful.
constexpr double kGoodError = 0.04, kToleratedError = 0.1;

// A key to read from.
struct Whole {
  KeyNode& master;
  const SampledKey& key;
  int64_t length;
  double bytes;           // its memory in the source; 0: not known
  double text_bytes_max;  // Reading a stream ends after so much text.
  // Only a stream whose groups take much of `bytes` has this. See probe_entry_bytes().
  std::optional<double> probed_entry_bytes = {};

  Result<Answer> ask(const Words& request) const { return master.ask(key.db, request); }
};

struct Elements {
  std::string body;
  int64_t count = 0;
  ElementSizes sizes = {};
  double stream_bytes = 0;  // the memory here, only of a stream
};

using ReadElements = Result<Elements> (*)(const Whole& whole, int64_t count);

void begin_body(rdb::Writer& out, rdb::ValueType type, size_t count) {
  out.type(type);
  out.length(count);
}

Result<Elements> read_string(const Whole& whole, int64_t length) {
  Result<Answer> text = whole.ask({"GETRANGE", whole.key.name, "0", to_text(length - 1)});
  RETURN_IF_ERROR(text);
  if (text->is_error()) return Elements();
  rdb::Writer out(rdb::LongTexts::kPlain);
  out.type(rdb::ValueType::kString);
  out.text(text->text);
  return Elements{out.take(), length};
}

// It cuts the list into equal stretches, and reads a piece at a random place in each.
Result<Elements> read_list(const Whole& whole, int64_t count) {
  const bool is_small = count == whole.length && whole.bytes <= kWholeValueBytesMax;
  const int64_t pieces =
      std::max(is_small ? 1 : std::min(count, kPiecesMin), count / kElementsAtOnce);
  const auto cut = [&](int64_t total, int64_t i) {
    return total / pieces * i + std::min(i, total % pieces);
  };
  std::mt19937_64 random;
  Elements read;
  rdb::Writer items(rdb::LongTexts::kPlain);
  for (int64_t i = 0; i < pieces; i++) {
    const int64_t size = cut(count, i + 1) - cut(count, i);
    const int64_t first = std::uniform_int_distribution<int64_t>(
        cut(whole.length, i), cut(whole.length, i + 1) - size)(random);
    Result<Answer> range =
        whole.ask({"LRANGE", whole.key.name, to_text(first), to_text(first + size - 1)});
    RETURN_IF_ERROR(range);
    read.sizes.begin_piece();
    for (const Answer& element : range->elements) {
      items.text(element.text);
      read.sizes.add(element.text.size());
      read.count++;
    }
  }
  rdb::Writer out(rdb::LongTexts::kPlain);
  begin_body(out, rdb::ValueType::kList, static_cast<size_t>(read.count));
  out.raw(items.written());
  read.body = out.take();
  return read;
}

using Members = std::map<std::string, std::string>;  // with their values or scores, if any

Result<Members> scan_members(const Whole& whole, int64_t count, ElementSizes& sizes) {
  const SampledKey& key = whole.key;
  const int64_t at_once = whole.bytes <= kWholeValueBytesMax
                              ? kElementsAtOnce
                              : std::clamp<int64_t>(count / kPiecesMin, 1, kElementsAtOnce);
  const size_t step = key.type == "set" ? 1 : 2;
  const char* const command = key.type == "set" ? "SSCAN" : key.type == "hash" ? "HSCAN" : "ZSCAN";
  Members members;
  std::string cursor = "0";
  do {
    const int64_t wanted = std::min(count - std::ssize(members), at_once);
    Result<Answer> page = whole.ask({command, key.name, cursor, "COUNT", to_text(wanted)});
    RETURN_IF_ERROR(page);
    if (page->elements.size() != 2) break;
    cursor = page->elements[0].text;
    const std::vector<Answer>& found = page->elements[1].elements;
    sizes.begin_piece();
    for (size_t i = 0; i + step <= found.size() && std::ssize(members) < count; i += step) {
      const std::string& value = members[found[i].text] = step == 2 ? found[i + 1].text : "";
      sizes.add(found[i].text.size() + value.size());
    }
  } while (cursor != "0" && std::ssize(members) < count);
  return members;
}

template <rdb::ValueType kType>
Result<Elements> read_members(const Whole& whole, int64_t count) {
  ElementSizes sizes;
  Result<Members> members = scan_members(whole, count, sizes);
  RETURN_IF_ERROR(members);
  rdb::Writer out(rdb::LongTexts::kPlain);
  begin_body(out, kType, members->size());
  for (const auto& [member, value] : *members) {
    out.text(member);
    if (kType == rdb::ValueType::kZset2) out.double_binary(parse_double(value).value_or(0));
  }
  return Elements{out.take(), std::ssize(*members), std::move(sizes)};
}

Result<Elements> read_hash(const Whole& whole, int64_t count) {
  ElementSizes sizes;
  Result<Members> members = scan_members(whole, count, sizes);
  RETURN_IF_ERROR(members);
  std::vector<Bytes> fields;
  for (const auto& [field, value] : *members) fields.emplace_back(field);
  Result<std::vector<int64_t>> deadlines = read_field_deadlines(whole.master, whole.key, fields);
  RETURN_IF_ERROR(deadlines);
  rdb::Writer out(rdb::LongTexts::kPlain);
  begin_body(out, deadlines->empty() ? rdb::ValueType::kHash : rdb::ValueType::kHash2,
             fields.size());
  size_t index = 0;
  for (const auto& [field, value] : *members) {
    out.text(field);
    out.text(value);
    if (!deadlines->empty()) out.fixed((*deadlines)[index++]);
  }
  return Elements{out.take(), std::ssize(fields), std::move(sizes)};
}

// An entry is its id, and an array of fields and values. Returns the bytes of those.
size_t append_entry(StreamValue& stream, const Answer& entry) {
  if (entry.elements.size() != 2) return 0;
  const std::optional<StreamId> id = parse_stream_id(entry.elements[0].text, 0);
  std::vector<Bytes> pairs;
  size_t bytes = 0;
  for (const Answer& text : entry.elements[1].elements)
    bytes += pairs.emplace_back(text.text).size();
  if (id && *id > stream.last_id() && !pairs.empty() && pairs.size() % 2 == 0)
    stream.append(*id, pairs, StreamLimits());
  return bytes;
}

Status append_head(StreamValue& stream, const Whole& whole, int64_t count, ElementSizes& sizes) {
  double bytes_left = whole.text_bytes_max;
  sizes.begin_piece();
  for (int64_t left = count; left > 0 && bytes_left > 0 && stream.last_id() != kStreamIdMax;
       left -= kElementsAtOnce) {
    const std::string from(StreamIdText().of(stream.last_id().next()));
    Result<Answer> range = whole.ask(
        {"XRANGE", whole.key.name, from, "+", "COUNT", to_text(std::min(left, kElementsAtOnce))});
    RETURN_IF_ERROR(range);
    if (range->elements.empty()) break;
    for (const Answer& entry : range->elements) {
      const size_t bytes = append_entry(stream, entry);
      sizes.add(bytes);
      bytes_left -= static_cast<double>(bytes);
    }
  }
  return Ok{};
}

// The RDB form of a stream is too intricate to write here, so a real stream is built and saved.
Result<Elements> read_stream(const Whole& whole, int64_t count) {
  const Options options;
  TrialKeyspace trial(options);
  Keyspace& keyspace = trial.keyspace();
  auto* const stream = new StreamValue(keyspace.heap());
  rdb::Loaded built(keyspace);
  built.value = {.type = Type::kStream, .encoding = Encoding::kStream, .collection = stream};
  Elements elements;
  RETURN_IF_ERROR(append_head(*stream, whole, count, elements.sizes));
  const Key name{Bytes("stream")};
  if (keyspace.put(0, name, Found(), built.value, kNoExpiry, Event::kNone) != WriteResult::kOk)
    return Elements();
  built.stored();
  elements.count = static_cast<int64_t>(stream->length());
  elements.stream_bytes = static_cast<double>(trial.bytes_of("stream"));
  rdb::append_value_body(elements.body, *keyspace.stored(0, name).entry);
  return elements;
}

struct ElementType {
  Bytes name;
  const char* length_command;
  ReadElements read;
  double overhead_max = 0;  // the bytes that the source may need for an element, beside its text
};
constexpr ElementType kElementTypes[] = {
    {"string", "STRLEN", read_string},
    {"list", "LLEN", read_list, 16},
    {"set", "SCARD", read_members<rdb::ValueType::kSet>, 80},
    {"zset", "ZCARD", read_members<rdb::ValueType::kZset2>, 130},
    {"hash", "HLEN", read_hash, 80},
    {"stream", "XLEN", read_stream}};

int64_t halved_to(int64_t length, double count_max) {
  while (length > 0 && static_cast<double>(length) > count_max) length /= 2;
  return length;
}

// Returns how many elements to read: all, a half, a quarter and so on. It is 0 if a single element
// is too large.
int64_t count_to_read(int64_t length, double bytes) {
  if (bytes > 0 && bytes <= kWholeValueBytesMax) return length;
  const double count_max =
      bytes > 0 ? kPartBytesMax / bytes * static_cast<double>(length) : kElementsMaxWithoutSize;
  return halved_to(length, count_max);
}

FetchedValue as_in_source(double bytes) {
  return {.other_bytes = bytes > kWholeValueBytesMax ? bytes : 0};
}

FetchedValue scaled_up(Elements read, const Whole& whole) {
  return {std::move(read.body),
          static_cast<double>(whole.length) / static_cast<double>(read.count)};
}

// Redis packs a stream much as Cobnut does, so its memory there shows whether the head is typical.
// Large groups hide that, and then the probes must tell.
double error_of_head(const Elements& head, const Whole& whole) {
  constexpr double kFactorMax = 1.25;
  const double bytes_of_each = head.stream_bytes / static_cast<double>(head.count);
  if (const std::optional<double> probed = whole.probed_entry_bytes)
    return *probed == 0 ? 0 : std::abs(*probed - head.sizes.mean()) / bytes_of_each;
  const double factor = whole.bytes / static_cast<double>(whole.length) / bytes_of_each;
  return whole.bytes == 0 || (factor >= 1 / kFactorMax && factor <= kFactorMax) ? 0 : 1;
}

// Returns by what share an estimate from these elements may be wrong. Elements that are all alike
// may still have missed rare large ones. Then they explain too little of the source's memory.
double error_of(const Elements& read, const Whole& whole, const ElementType& type) {
  constexpr double kAllocationFactorMax = 1.25;
  if (read.count >= whole.length) return 0;
  if (type.name == "stream") return error_of_head(read, whole);
  const double explained = static_cast<double>(whole.length) *
                           (kAllocationFactorMax * read.sizes.mean() + type.overhead_max);
  const double unexplained_share = whole.bytes > 0 ? 1 - explained / whole.bytes : 0;
  return std::max(read.sizes.error(whole.length), unexplained_share);
}

// It reads a larger part in place of `read` if the elements are uneven. A compressed list has more
// text than memory. A stream's memory may be that of its pending entries, so its head decides.
Result<FetchedValue> refined(Elements read, const Whole& whole, const ElementType& type,
                             double& spare_bytes) {
  const double memory_of_each = type.name == "stream"
                                    ? read.stream_bytes / static_cast<double>(read.count)
                                    : whole.bytes / static_cast<double>(whole.length);
  const double mean = std::max({memory_of_each, read.sizes.mean(), 1.0});
  const int64_t count =
      halved_to(whole.length, std::min<double>(spare_bytes / mean, kElementsMaxOfUneven));
  if (error_of(read, whole, type) > kGoodError && count > read.count) {
    Result<Elements> more = type.read(whole, count);
    RETURN_IF_ERROR(more);
    spare_bytes -= static_cast<double>(more->body.size());
    if (more->count > read.count) read = std::move(*more);
  }
  const bool is_doubtful = error_of(read, whole, type) > kToleratedError;
  if (is_doubtful && type.name == "stream" && !whole.probed_entry_bytes)
    return FetchedValue{.other_bytes = whole.bytes, .is_doubtful = true};
  FetchedValue value = scaled_up(std::move(read), whole);
  value.is_doubtful = is_doubtful;
  return value;
}

Result<FetchedValue> read_part(const Whole& whole, const ElementType& type, int64_t count,
                               double& spare_bytes) {
  if (count == 0) return as_in_source(whole.bytes);
  Result<Elements> read = type.read(whole, count);
  RETURN_IF_ERROR(read);
  if (read->count == 0) return as_in_source(whole.bytes);
  return refined(std::move(*read), whole, type, spare_bytes);
}

// The groups are added to the entries, unless the source's memory stands in for both.
Result<FetchedValue> read_stream_and_groups(Whole whole, const ElementType& type,
                                            double& spare_bytes) {
  constexpr double kSourceItemBytesMax = 1000;  // Redis 7.0 counts so much for a pending entry.
  Result<GroupsEstimate> groups = estimate_groups(whole.master, whole.key);
  RETURN_IF_ERROR(groups);
  if (whole.length == 0)
    return FetchedValue{.other_bytes = groups->bytes, .is_doubtful = groups->is_doubtful};
  int64_t count = count_to_read(whole.length, whole.bytes);
  if (count < whole.length && groups->items * kSourceItemBytesMax > kToleratedError * whole.bytes) {
    Result<double> probed = probe_entry_bytes(whole.master, whole.key, whole.text_bytes_max);
    RETURN_IF_ERROR(probed);
    whole.probed_entry_bytes = *probed;
    count = std::max<int64_t>(count, 1);
    if (*probed > 0) count = std::max(count, halved_to(whole.length, kPartBytesMax / *probed));
  }
  Result<FetchedValue> value = read_part(whole, type, count, spare_bytes);
  RETURN_IF_ERROR(value);
  if (!value->body.empty()) value->other_bytes = groups->bytes;
  value->is_doubtful |= groups->is_doubtful;
  return value;
}

}  // namespace

// Huge strings and huge elements take about their own bytes in any server.
Result<FetchedValue> read_elements(KeyNode& master, const SampledKey& key, double bytes,
                                   double& spare_bytes) {
  const auto* const type = std::ranges::find(kElementTypes, key.type, &ElementType::name);
  if (type == std::end(kElementTypes)) return as_in_source(bytes);
  Result<Answer> answer = master.ask(key.db, {type->length_command, key.name});
  RETURN_IF_ERROR(answer);
  const int64_t length = answer->integer;
  if (answer->is_error() || length < 0) return as_in_source(bytes);
  const Whole whole{master, key, length, bytes, std::max<double>(spare_bytes, kWholeValueBytesMax)};
  if (key.type == "stream") return read_stream_and_groups(whole, *type, spare_bytes);
  const bool is_string = key.type == "string";
  if (is_string && length > int64_t{kWholeValueBytesMax})
    return FetchedValue{.other_bytes = static_cast<double>(length)};
  return read_part(whole, *type, is_string ? length : count_to_read(length, bytes), spare_bytes);
}

}  // namespace cobnut::cli::check
