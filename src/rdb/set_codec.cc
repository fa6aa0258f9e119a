// Sets: integers as an intset, others one by one. Members with deadlines have no form that another
// server knows: they are written in a type of our own.
#include "base/numbers.h"
#include "rdb/codec.h"
#include "rdb/elements.h"
#include "rdb/member_form.h"
#include "types/listpack/edit.h"
#include "types/listpack/entry_set.h"
#include "types/listpack/string_pack.h"
#include "types/member_table/forecast.h"
#include "types/set/set.h"

namespace cobnut::rdb {
namespace {

constexpr int64_t kNoneStored = -1;

SetLimits limits_of(const Options& options) {
  return {static_cast<size_t>(options.set_max_intset_entries),
          static_cast<size_t>(options.set_max_listpack_entries),
          static_cast<size_t>(options.set_max_listpack_value)};
}

bool set_has_deadlines(const SetView& set) {
  const MemberTable* table = set.content().table;
  if (table == nullptr || table->elements_with_deadline() == 0) return false;
  bool has = false;  // or all of those have expired
  set.visit_while([&](const SetMember& member) {
    has = member.deadline_ms != kNoDeadline;
    return !has;
  });
  return has;
}

bool save_set(Writer& out, const Entry& entry, int64_t now_ms) {
  const SetView set(entry, now_ms);
  if (set.content().form == SetContent::Form::kIntset) {
    out.type(ValueType::kSetIntset);
    out.text(intset::IntsetView(set.content().pack).all());
    return true;
  }
  const size_t members = set.living();
  if (members == 0) return false;
  const int64_t earliest_ms = set_has_deadlines(set) ? now_ms : kNoDeadline;
  const MemberForm form = MemberForm::begin(out, Type::kSet, members, earliest_ms);
  char digits[kIntTextMax];
  set.for_each([&](const SetMember& member) {
    form.write(out, {.name = member.text(digits), .deadline_ms = member.deadline_ms});
  });
  return true;
}

void digest_set(Digest& digest, const Entry& entry, int64_t now_ms) {
  char digits[kIntTextMax];
  SetView(entry, now_ms).for_each([&](const SetMember& member) {
    digest.add(member.text(digits));
  });
}

bool load_set_with_deadlines(Reader& in, SetBuilder& set) {
  const size_t members = in.count(1 + sizeof(int64_t));
  std::string scratch;
  for (size_t i = 0; i < members; i++) {
    const Bytes member = in.text(&scratch);
    const auto deadline_ms = in.fixed<int64_t>();
    if (in.failed() || deadline_ms < kNoneStored || deadline_ms > kStoredDeadlineMax) return false;
    if (!set.add(member, deadline_ms == kNoneStored ? kNoDeadline : deadline_ms)) return false;
  }
  return !in.failed();
}

// Whether one of so many members is no integer.
bool has_text(Reader members, size_t count) {
  std::string scratch;
  for (size_t i = 0; i < count; i++)
    if (!parse_int(members.text(&scratch))) return true;
  return false;
}

// A listpack, as SetBuilder makes it, which would look for each member in all before. False: it
// needs another form, or is bad.
bool load_listpack(Reader& in, size_t members, const SetLimits& limits, std::string* pack) {
  listpack::StringPack storage{*pack};
  if (!listpack::create(storage, listpack::Nothing())) return false;
  listpack::EntrySet texts(members);
  std::string scratch;
  for (size_t i = 0; i < members; i++) {
    const Bytes member = in.text(&scratch);
    if (in.failed() || member.size() > limits.listpack_text_bytes) return false;
    const listpack::View view(*pack);
    const listpack::Element element(member);
    const auto is_equal = [&](uint32_t at) { return view.equal(at, element); };
    if (!texts.add(member, static_cast<uint32_t>(view.end()), is_equal) ||
        !listpack::append(storage, element))
      return false;
  }
  return true;
}

bool load_set_table(Reader& in, size_t members, MemberTable& table) {
  MemberTable::Forecast forecast(table, members, in.bytes_of_texts(members));
  std::string scratch;
  Reader ahead = in;
  for (size_t i = 0; i < members; i++) forecast.add(ahead.text(&scratch), 0);
  if (ahead.failed()) return false;
  table.prepare(forecast);
  for (size_t i = 0; i < members; i++) {
    const Bytes member = in.text(&scratch);
    const MemberLocation place = table.find(member);
    if (place) return false;
    table.insert(place, member);
  }
  return true;
}

// Whether a set whose form is known before all members were seen could be made; nothing: it is to
// be made member by member.
std::optional<bool> load_known_form(Reader& in, const SetLimits& limits, Loaded& loaded) {
  Reader ahead = in;
  const size_t members = ahead.count(1);
  if (members == 0 || (members <= limits.intset_entries && !has_text(ahead, members)))
    return std::nullopt;
  if (members <= limits.listpack_entries) {
    if (!load_listpack(ahead, members, limits, &loaded.bytes)) return std::nullopt;
    in = ahead;
    loaded.value = {.type = Type::kSet, .encoding = Encoding::kListpack, .bytes = loaded.bytes};
    return true;
  }
  in = ahead;
  SetBuilder set(loaded.keyspace.heap(), limits);
  if (!load_set_table(in, members, set.make_table())) return false;
  loaded.value = set.take(&loaded.bytes);
  return true;
}

// A listpack like ours: not too many members, short ones, none twice.
bool is_set_like_ours(const listpack::View& view, const SetLimits& limits) {
  if (view.count() > limits.listpack_entries) return false;
  for (size_t at = view.first(); at != view.end();) {
    const listpack::Value member = view.read(&at);
    if (!member.is_integer && member.bytes.size() > limits.listpack_text_bytes) return false;
  }
  return view.count() > 0 && listpack::all_differ(view, 1);
}

// A pack like ours is taken as it is. False: it is to be made of its members, or bad.
bool take_set_pack(Reader& in, ValueType type, const SetLimits& limits, Loaded& loaded) {
  Reader ahead = in;
  const Bytes pack = ahead.text(&loaded.bytes);
  if (ahead.failed()) return false;
  if (type == ValueType::kSetIntset) {
    if (!intset::valid(pack)) return false;
    const size_t integers = intset::IntsetView(pack).count();
    if (integers == 0 || integers > limits.intset_entries) return false;
    loaded.value = {.type = Type::kSet, .encoding = Encoding::kIntset, .bytes = pack};
  } else {
    if (!listpack::valid(pack) || !is_set_like_ours(listpack::View(pack), limits)) return false;
    loaded.value = {.type = Type::kSet, .encoding = Encoding::kListpack, .bytes = pack};
  }
  in = ahead;
  return true;
}

bool load_set(Reader& in, ValueType type, const Options& options, Loaded& loaded) {
  const SetLimits limits = limits_of(options);
  if (type == ValueType::kSetIntset || type == ValueType::kSetListpack) {
    if (take_set_pack(in, type, limits, loaded)) return true;
  }
  if (type == ValueType::kSet) {
    if (const std::optional<bool> made = load_known_form(in, limits, loaded)) return *made;
  }
  SetBuilder set(loaded.keyspace.heap(), limits);
  const bool whole = type == ValueType::kSetDeadlines
                         ? load_set_with_deadlines(in, set)
                         : visit_elements(in, type, [&](const listpack::Value& member) {
                             return set.add(member);
                           });
  if (!whole) return false;
  if (set.empty()) return loaded.nothing();
  loaded.value = set.take(&loaded.bytes);
  return true;
}

}  // namespace

const Codec kSetCodec = {
    .type = Type::kSet,
    .reads = reads({ValueType::kSet, ValueType::kSetIntset, ValueType::kSetListpack,
                    ValueType::kSetDeadlines}),
    .save = save_set,
    .digest = digest_set,
    .load = load_set,
};

}  // namespace cobnut::rdb
