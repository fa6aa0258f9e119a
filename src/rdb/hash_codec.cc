// A hash is written as a listpack if OBJECT ENCODING says so, and else field by field. Fields with
// deadlines are written as Redis 7.4 does, in a type that 7.0 refuses, or as the reader wants them.
// Those that have expired are left out.
#include <algorithm>

#include "base/random.h"
#include "rdb/codec.h"
#include "rdb/elements.h"
#include "rdb/hash_templates.h"
#include "rdb/member_form.h"
#include "types/hash/hash_builder.h"
#include "types/hash/hash_packer.h"
#include "types/listpack/edit.h"
#include "types/member_table/forecast.h"

namespace cobnut::rdb {
namespace {

using listpack::Value;
using listpack::View;

int64_t earliest_deadline(const HashView& hash) {
  int64_t earliest = kNoDeadline;
  hash.for_each([&](const HashField& field) { earliest = std::min(earliest, field.deadline_ms); });
  return earliest;
}

// Returns false, and writes nothing, if the listpack would have an ambiguous entry.
bool save_as_listpack(Writer& out, const PackedHash& hash, size_t packed_bytes) {
  constexpr size_t kGrowthOfField = 24;  // bytes of lengths and wider integers, at most
  const Layout* const layout = hash.layout();
  const size_t bytes_max = listpack::kEmptyBytes + packed_bytes +
                           hash.header().fields * kGrowthOfField +
                           (layout == nullptr ? 0 : layout->text_bytes());
  char small[4096];
  TextBuffer large;
  char* const pack = bytes_max <= sizeof small ? small : large.room_for(bytes_max);
  char* to = pack + listpack::kHeaderBytes;
  for (FieldCursor fields = hash.fields(); fields.left > 0;) {
    const PackedField field = fields.next();
    to = field.column == kOwnName
             ? listpack::write_entry(to, packed_text::read(field.name))
             : listpack::write_entry(to, Value::parse(name_of(field, layout).bytes));
    to = listpack::write_entry(to, packed_text::read(field.value));
  }
  const Bytes whole = listpack::finish(pack, to, size_t{2} * hash.header().fields);
  if (listpack::has_ambiguous_entry(whole)) return false;
  out.type(ValueType::kHashListpack);
  out.text(whole);
  return true;
}

bool save_hash(Writer& out, const Entry& entry, int64_t now_ms) {
  const HashView hash(entry, now_ms);
  if (hash.is_packed() && !entry.hash_header().is_hashtable &&
      save_as_listpack(out, PackedHash(entry.bytes().data()), entry.bytes().size()))
    return true;
  const size_t fields = hash.living();
  if (fields == 0) return false;
  const bool may_expire = entry.next_member_deadline_ms() != kNoDeadline;
  const int64_t earliest_ms = may_expire ? earliest_deadline(hash) : kNoDeadline;
  const MemberForm form = MemberForm::begin(out, Type::kHash, fields, earliest_ms);
  hash.for_each([&](const HashField& field) {
    char name_digits[kIntTextMax], value_digits[kIntTextMax];
    form.write(out, {.name = field.field.text(name_digits),
                     .value = field.value.text(value_digits),
                     .deadline_ms = field.deadline_ms});
  });
  return true;
}

void digest_hash(Digest& digest, const Entry& entry, int64_t now_ms) {
  char digits[kIntTextMax];
  HashView(entry, now_ms).for_each([&](const HashField& field) {
    Digest pair;
    pair.mix(field.field.text(digits));
    pair.mix(field.value.text(digits));
    digest.add(pair);
  });
}

// False: such a field is there already, or the deadline is none.
bool add_field(HashBuilder& hash, Bytes field, Bytes value, int64_t deadline_ms) {
  const bool good =
      deadline_ms == kNoDeadline || (deadline_ms >= 0 && deadline_ms <= kStoredDeadlineMax);
  return good && hash.add(field, value, deadline_ms);
}

// A deadline as a number that says "none" by `none`; -1, which is refused, when it is too late.
int64_t deadline_of(int64_t number, int64_t none) {
  if (number == none) return kNoDeadline;
  return number <= kStoredDeadlineMax ? number : -1;
}

// kHashMetadata has the deadline in front of a field, and kHash2 after its value.
bool load_expiring_fields(Reader& in, ValueType type, HashBuilder& hash) {
  const bool is_in_front = type == ValueType::kHashMetadata;
  const int64_t earliest_ms = is_in_front ? in.fixed<int64_t>() : 0;
  if (earliest_ms < 0 || earliest_ms > kStoredDeadlineMax) return false;
  const size_t fields = in.count(is_in_front ? 3 : 2 + sizeof(int64_t));
  std::string field_scratch, value_scratch;
  for (size_t i = 0; i < fields; i++) {
    const uint64_t after = is_in_front ? in.length() : 0;
    const Bytes field = in.text(&field_scratch);
    const Bytes value = in.text(&value_scratch);
    if (after > static_cast<uint64_t>(kStoredDeadlineMax)) return false;
    int64_t deadline_ms = after == 0 ? kNoDeadline : earliest_ms + static_cast<int64_t>(after) - 1;
    if (!is_in_front) deadline_ms = deadline_of(in.fixed<int64_t>(), -1);
    if (in.failed() || !add_field(hash, field, value, deadline_ms)) return false;
  }
  return !in.failed();
}

bool load_listpack_ex(Reader& in, HashBuilder& hash) {
  in.fixed<int64_t>();  // the earliest, which follows from the rest
  std::string scratch;
  const std::optional<Bytes> pack = checked_listpack(in.text(&scratch), &scratch);
  if (!pack) return false;
  const View view(*pack);
  char field_digits[kIntTextMax], value_digits[kIntTextMax];
  for (size_t at = view.first(); at != view.end();) {
    const Value field = view.read(&at);
    if (at == view.end()) return false;
    const Value value = view.read(&at);
    if (at == view.end()) return false;
    const Value deadline = view.read(&at);
    if (!deadline.is_integer || !add_field(hash, field.text(field_digits), value.text(value_digits),
                                           deadline_of(deadline.integer, 0)))
      return false;
  }
  return true;
}

bool load_table(Reader& in, size_t fields, MemberTable& table) {
  MemberTable::Forecast forecast(table, fields, in.bytes_of_texts(2 * fields));
  std::string field_scratch, value_scratch;
  Reader ahead = in;
  for (size_t i = 0; i < fields; i++) {
    const Bytes field = ahead.text(&field_scratch);
    forecast.add(field, ahead.skip_text());
  }
  if (ahead.failed()) return false;
  table.prepare(forecast);
  for (size_t i = 0; i < fields; i++) {
    const Bytes field = in.text(&field_scratch);
    const Bytes value = in.text(&value_scratch);
    if (in.failed()) return false;  // a value that does not decompress
    const MemberLocation place = table.find(field);
    if (place) return false;
    table.insert(place, field, value);
  }
  return true;
}

// Packs a listpack without copying its texts twice. Returns false if it is too large, or malformed.
bool take_pack(Reader& in, const HashLimits& limits, Loaded& loaded) {
  Reader ahead = in;
  const Bytes pack = ahead.text(&loaded.bytes);
  if (ahead.failed() || !listpack::valid(pack)) return false;
  const View view(pack);
  const size_t texts = view.count();
  // The digits of an integer take more bytes than it has in the listpack.
  const HashSize size_max{.fields = texts / 2, .value_bytes = pack.size() + texts * kIntTextMax};
  if (texts == 0 || texts % 2 != 0 || !limits.may_pack(false, size_max)) return false;
  HashPacker packer(loaded.keyspace.layouts(), texts / 2);
  for (size_t at = view.first(), end = view.end(); at != end;) {
    const Value name = view.read(&at);
    packer.add(name, view.read(&at));
  }
  if (!packer.choose_layout(fast_random())) return false;
  loaded.bytes = packer.pack(false);
  loaded.value = hash_value(loaded.bytes);
  in = ahead;
  return true;
}

bool load_pairs(Reader& in, ValueType type, HashBuilder& hash) {
  std::string field;
  bool has_field = false;
  char digits[kIntTextMax];
  const auto take = [&](const Value& element) {
    has_field = !has_field;
    if (!has_field) return hash.add(field, element.text(digits));
    field = element.text(digits);
    return true;
  };
  return visit_elements(in, type, take) && !has_field;
}

bool load_fields(Reader& in, ValueType type, const HashLimits& limits, HashBuilder& hash) {
  switch (type) {
    case ValueType::kHashMetadata:
    case ValueType::kHash2:
      return load_expiring_fields(in, type, hash);
    case ValueType::kHashListpackEx:
      return load_listpack_ex(in, hash);
    case ValueType::kHash: {
      Reader texts = in;
      const size_t fields = texts.count(2);
      if (fields > limits.fields) {
        in = texts;
        return load_table(in, fields, hash.make_table());
      }
      [[fallthrough]];
    }
    default:
      return load_pairs(in, type, hash);
  }
}

bool load_hash(Reader& in, ValueType type, const Options& options, Loaded& loaded) {
  if (holds_own_template(type)) {
    const std::optional<std::string> plain = expand_own_template(in, type);
    if (!plain) return false;
    Reader fields(*plain);
    return load_hash(fields, ValueType::kHash, options, loaded);
  }
  // What comes packed stays so, however long its texts are, as on Redis.
  const bool packed = type == ValueType::kHashListpack || type == ValueType::kHashZiplist;
  const HashLimits limits{static_cast<size_t>(options.hash_max_listpack_entries),
                          packed ? SIZE_MAX : static_cast<size_t>(options.hash_max_listpack_value)};
  if (type == ValueType::kHashListpack && take_pack(in, limits, loaded)) return true;
  HashBuilder hash(loaded.keyspace, limits);
  if (!load_fields(in, type, limits, hash)) return false;
  if (hash.size() == 0) return loaded.nothing();
  loaded.value = hash.value();
  loaded.bytes = loaded.value.bytes;
  loaded.value.bytes = loaded.bytes;
  hash.stored();  // in `loaded`
  return true;
}

}  // namespace

const Codec kHashCodec = {
    .type = Type::kHash,
    .reads = reads({ValueType::kHash, ValueType::kHashZipmap, ValueType::kHashZiplist,
                    ValueType::kHashListpack, ValueType::kHash2, ValueType::kHashMetadata,
                    ValueType::kHashListpackEx, ValueType::kHashTemplateListpack,
                    ValueType::kHashTemplateArray}),
    .save = save_hash,
    .digest = digest_hash,
    .load = load_hash,
};

}  // namespace cobnut::rdb
