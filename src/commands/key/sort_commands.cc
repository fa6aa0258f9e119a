// SORT and SORT_RO: the elements of a list, a set or a sorted set in order, by themselves or by
// what other keys say of them. Which keys those are follows from the elements, so that a request
// with such a pattern reads cold values in place. It holds all shards, unless each pattern has a
// hash tag before its star.
//
// Elements compare as bytes (Redis: as the locale says, up to the first zero byte).
#include <algorithm>
#include <cerrno>
#include <cfloat>
#include <cmath>
#include <cstdlib>
#include <string>
#include <unordered_map>
#include <utility>
#include <vector>

#include "base/numbers.h"
#include "base/text.h"
#include "base/text_copies.h"
#include "command_api/arguments.h"
#include "commands/command_memory.h"
#include "commands/families.h"
#include "commands/map_room.h"
#include "executor/admission/access_check.h"
#include "executor/admission/client_memory.h"
#include "executor/tier/loop_reads.h"
#include "keyspace/cold/materialized_entry.h"
#include "server_state/cluster_errors.h"
#include "server_state/server.h"
#include "types/hash/hash.h"
#include "types/list/list_builder.h"
#include "types/list/list_value.h"
#include "types/set/set.h"
#include "types/zset/zset.h"

namespace cobnut {
namespace {

constexpr Bytes kElementItself = "#";  // GET #

struct SortOptions {
  bool descending = false;
  bool alpha = false;
  Bytes by;  // empty: by the element itself
  std::vector<Bytes> gets;
  bool stores = false;
  Bytes store;
  size_t store_at = 0;  // the index of that argument
  int64_t limit_start = 0;
  int64_t limit_count = -1;  // negative: all

  bool has_star(Bytes pattern) const { return pattern.find('*') != Bytes::npos; }
  bool unsorted() const { return by_given && !has_star(by); }
  bool sorted_by_key() const { return by_given && has_star(by); }
  // Returns the ranks [start, end) that LIMIT asks for among so many elements.
  std::pair<int64_t, int64_t> ranks_in(int64_t count) const {
    const int64_t start = std::clamp<int64_t>(limit_start, 0, count);
    return {start, limit_count < 0 ? count : start + std::min(limit_count, count - start)};
  }
  bool by_given = false;
};

// The error of a malformed request, or nothing.
Bytes read_options(std::span<const Bytes> argv, bool may_store, SortOptions* options) {
  for (size_t i = 2; i < argv.size(); ++i) {
    const size_t left = argv.size() - i - 1;
    const Bytes arg = argv[i];
    if (equal_ignore_case(arg, "asc")) {
      options->descending = false;
    } else if (equal_ignore_case(arg, "desc")) {
      options->descending = true;
    } else if (equal_ignore_case(arg, "alpha")) {
      options->alpha = true;
    } else if (equal_ignore_case(arg, "limit") && left >= 2) {
      const std::optional<int64_t> start = parse_int(argv[i + 1]), count = parse_int(argv[i + 2]);
      if (!start || !count) return err::kNotInteger;
      options->limit_start = *start;
      options->limit_count = *count;
      i += 2;
    } else if (may_store && equal_ignore_case(arg, "store") && left >= 1) {
      options->stores = true;
      options->store_at = ++i;
      options->store = argv[i];
    } else if (equal_ignore_case(arg, "by") && left >= 1) {
      options->by_given = true;
      options->by = argv[++i];
    } else if (equal_ignore_case(arg, "get") && left >= 1) {
      options->gets.push_back(argv[++i]);
    } else {
      return err::kSyntax;
    }
  }
  return {};
}

// A pattern for the names of keys: what stands before and after its first star, and perhaps the
// field of a hash ("weight_*->field").
struct Pattern {
  explicit Pattern(Bytes text) {
    const size_t star = text.find('*');
    names_keys = star != Bytes::npos;
    if (!names_keys) return;
    before = text.substr(0, star);
    behind = text.substr(star + 1);
    const size_t arrow = behind.find("->");
    has_field = arrow != Bytes::npos && arrow + 2 < behind.size();
    if (!has_field) return;
    field = behind.substr(arrow + 2);
    behind = behind.substr(0, arrow);
  }
  // Whether all its keys are in the slot of `before`.
  bool has_tag() const { return hash_tag(before).size() < before.size(); }
  std::string key_of(Bytes element) const {
    std::string key;
    key.reserve(before.size() + element.size() + behind.size());
    return key.append(before).append(element).append(behind);
  }

  Bytes before, behind, field;
  bool has_field = false;
  bool names_keys = false;
};

// The key that the pattern names for the element.
Found find_named(Context& cx, const Pattern& pattern, Bytes element) {
  if (!pattern.names_keys) return {};
  const std::string name = pattern.key_of(element);
  return cx.keys.find(Key(Bytes(name)));
}

struct LookedUp {
  bool is_there = false;
  tier::Fault fault = tier::Fault::kNone;
};

// Calls use(text) with what the pattern names in that key, if it is there; the text is valid during
// the call.
template <typename Use>
LookedUp look_up(Context& cx, const Pattern& pattern, Found found, const Use& use) {
  if (!found || found->type() != (pattern.has_field ? Type::kHash : Type::kString)) return {};
  const MaterializedEntry whole(cx.server.shards[0]->keyspace,
                                *found.entry);  // all have the same tier
  if (!whole) return {.fault = whole.fault()};
  if (!pattern.has_field) {
    TextBuffer buffer;
    use(whole->text(buffer));
    return {.is_there = true};
  }
  char digits[kIntTextMax];
  const std::optional<HashText> value =
      HashView(*whole, cx.keys.expiry_cutoff_ms()).value(pattern.field);
  if (value) use(value->text(digits));
  return {.is_there = value.has_value()};
}

// Only this many bytes of a compressed weight are kept, since a few compressed bytes may stand for
// 1 MiB.
constexpr size_t kWeightPrefixBytes = 128;

struct SortElement {
  Bytes text;
  Bytes weight;                         // the text to sort by, for BY with ALPHA
  const Entry* whole_weight = nullptr;  // set if `weight` is only its prefix
  bool has_weight = false;
  double score = 0;  // always 0 with ALPHA
};

class SortOperation {
 public:
  SortOperation(Context& cx, const SortOptions& options, CommandMemory& memory)
      : cx_(cx), options_(options), memory_(memory) {}

  // Takes the elements out of what is found, in the order that they have there. REQUIRES: a list,
  // a set or a sorted set, or nothing.
  void collect(const Key& key, Found found);
  Bytes weigh();  // returns an error, or nothing
  // The part that LIMIT asks for, in order. REQUIRES: weigh().
  std::span<const SortElement> sorted();

 private:
  bool expect(size_t count);
  void collect_list(const Entry& list);
  Bytes keep(Bytes text) { return memory_.take(text.size()) ? texts_.add(text) : Bytes(); }
  void add(const listpack::Value& value);
  bool score_of(Bytes text, double* score);
  void keep_weight(SortElement& element, Found found, Bytes weight);
  Bytes keep_cold_weight(const Entry& stub, Bytes weight);
  int compare_weights(const SortElement& a, const SortElement& b);
  bool precedes_as_text(const SortElement& a, const SortElement& b);

  Context& cx_;
  const SortOptions& options_;
  CommandMemory& memory_;
  bool is_limited_ = false;  // elements_ has only the part that LIMIT asks for
  bool alpha_ = false;
  bool by_key_ = false;
  bool unsorted_ = false;
  std::vector<SortElement> elements_;
  TextCopies texts_;
  TextBuffer weight_a_, weight_b_;
  std::unordered_map<const Entry*, Bytes> cold_weights_;
  // Total size of cold_weights_. It has the same limit as the loads of one request.
  size_t cold_bytes_ = 0;
};

// An integer that is its own weight gets its score here, which saves parsing its digits.
void SortOperation::add(const listpack::Value& value) {
  char digits[kIntTextMax];
  const bool has_score = value.is_integer && !alpha_ && !by_key_;
  elements_.push_back({.text = keep(value.text(digits)),
                       .has_weight = has_score,
                       .score = has_score ? static_cast<double>(value.integer) : 0});
}

bool SortOperation::expect(size_t count) {
  if (!memory_.take(count * sizeof(SortElement))) return false;
  elements_.reserve(count);
  return true;
}

// Without sorting, only the part that LIMIT asks for is read.
void SortOperation::collect_list(const Entry& list) {
  const auto size = static_cast<int64_t>(list_size(&list));
  is_limited_ = unsorted_;
  const auto [start, end] = is_limited_ ? options_.ranks_in(size) : std::pair(int64_t{0}, size);
  const auto count = static_cast<size_t>(end - start);
  if (count == 0 || !expect(count)) return;
  ListCursor(list, static_cast<size_t>(options_.descending ? size - end : start))
      .visit_forward(count, [&](const listpack::Value& value) { add(value); });
}

void SortOperation::collect(const Key& key, Found found) {
  alpha_ = options_.alpha;
  by_key_ = options_.sorted_by_key();
  unsorted_ = options_.unsorted();
  if (!found) return;
  switch (found->type()) {
    case Type::kSet: {
      // What is stored, or seen by a script, has an order that can be told.
      if (unsorted_ && (options_.stores || cx_.client.in_script)) {
        unsorted_ = false;
        alpha_ = true;
      }
      const SetView set(*found.entry, cx_.keys.expiry_cutoff_ms());
      if (!expect(set.size())) return;
      return set.for_each([&](const SetMember& member) { add(member); });
    }
    case Type::kList:
      collect_list(*found.entry);
      break;
    default:
      const Zset zset(cx_.keys.at(key), cx_.keys.db(), key, found);
      if (!expect(zset.size())) return;
      zset.visit_all([&](Bytes member, double) { add({.bytes = member}); });
  }
  if (unsorted_ && options_.descending) std::ranges::reverse(elements_);
}

// As strtod() reads it: spaces before it, hexadecimal digits and nothing at all are fine.
bool SortOperation::score_of(Bytes text, double* score) {
  // parse_double() is faster, but it accepts an underflow.
  *score = parse_double(text).value_or(0);
  if (std::fabs(*score) > DBL_MIN) return true;
  const std::string ended(text);
  char* end = nullptr;
  errno = 0;
  *score = strtod(ended.c_str(), &end);
  return *end == '\0' && errno != ERANGE && !std::isnan(*score);
}

// Digits and decompressed strings lie in a buffer that ends with look_up(). Other weights stay in
// their entries: a copy of each would multiply a long one that many elements share.
void SortOperation::keep_weight(SortElement& element, Found found, Bytes weight) {
  if (found->is_cold()) {
    element.weight = keep_cold_weight(*found.entry, weight);
    return;
  }
  const bool is_in_buffer = weight.size() <= kIntTextMax || found->is_compressed();
  element.weight = is_in_buffer ? keep(weight.substr(0, kWeightPrefixBytes)) : weight;
  if (element.weight.size() < weight.size()) element.whole_weight = found.entry;
}

// It is kept whole, since a comparison must neither read the disk nor fail.
Bytes SortOperation::keep_cold_weight(const Entry& stub, Bytes weight) {
  if (weight.size() <= kWeightPrefixBytes) return keep(weight);
  Bytes& copy = cold_weights_[&stub];
  if (copy.empty()) {
    copy = keep(weight);
    cold_bytes_ += weight.size();
  }
  return copy;
}

// It decompresses the weights again only if their prefixes do not decide.
int SortOperation::compare_weights(const SortElement& a, const SortElement& b) {
  if (!a.has_weight || !b.has_weight) return int{a.has_weight} - int{b.has_weight};
  if (a.whole_weight == b.whole_weight) return a.weight.compare(b.weight);
  const size_t common = std::min(a.weight.size(), b.weight.size());
  if (const int order = a.weight.compare(0, common, b.weight, 0, common); order != 0) return order;
  const auto whole = [](const SortElement& element, TextBuffer& buffer) {
    return element.whole_weight != nullptr ? element.whole_weight->text(buffer) : element.weight;
  };
  return whole(a, weight_a_).compare(whole(b, weight_b_));
}

Bytes SortOperation::weigh() {
  if (unsorted_ || (alpha_ && !by_key_)) return {};
  const Pattern pattern(options_.by);
  bool numbers = true;
  for (SortElement& element : elements_) {
    if (element.has_weight) continue;
    const Found found = by_key_ ? find_named(cx_, pattern, element.text) : Found();
    const auto weigh_by = [&](Bytes weight) {
      element.has_weight = true;
      if (alpha_)
        keep_weight(element, found, weight);
      else
        numbers &= score_of(weight, &element.score);
    };
    if (!by_key_) {
      weigh_by(element.text);
      continue;
    }
    const tier::Fault fault = look_up(cx_, pattern, found, weigh_by).fault;
    if (fault != tier::Fault::kNone) return tier::error_of(fault);
    if (cold_bytes_ > 0 &&
        cold_bytes_ > (cx_.client.never_waits ? load_bytes_max_in_transaction(cx_.server)
                                              : load_bytes_max(cx_.server)))
      return "OOM the cold weights of SORT need more than a tenth of maxmemory";
  }
  return numbers ? Bytes() : err::kNotDouble;
}

bool SortOperation::precedes_as_text(const SortElement& a, const SortElement& b) {
  int order = alpha_ && by_key_ ? compare_weights(a, b) : 0;
  if (order == 0) order = a.text.compare(b.text);
  return options_.descending ? order > 0 : order < 0;
}

// Moves the elements of ranks [start, end) to their places. REQUIRES: start < end <= size.
template <typename Precedes>
void sort_ranks(std::span<SortElement> all, int64_t start, int64_t end, const Precedes& precedes) {
  constexpr int64_t kElementsPerHeapSlot = 16;  // a heap pays while few elements enter it
  const auto first = all.begin() + start, last = all.begin() + end;
  // In reverse order, as LPUSH often leaves it, each element would enter the heap.
  if (precedes(all.back(), all.front())) std::ranges::reverse(all);
  if (end <= std::ssize(all) / kElementsPerHeapSlot)
    return std::partial_sort(all.begin(), last, all.end(), precedes);
  std::nth_element(all.begin(), last, all.end(), precedes);
  if (start > 0) std::nth_element(all.begin(), first, last, precedes);
  std::sort(first, last, precedes);
}

std::span<const SortElement> SortOperation::sorted() {
  if (is_limited_) return elements_;
  const auto [start, end] = options_.ranks_in(std::ssize(elements_));
  const auto precedes = [this, descending = options_.descending](const SortElement& a,
                                                                 const SortElement& b) {
    return a.score == b.score ? precedes_as_text(a, b) : (a.score < b.score) != descending;
  };
  if (!unsorted_ && start < end) sort_ranks(elements_, start, end, precedes);
  return std::span<const SortElement>(elements_).subspan(static_cast<size_t>(start),
                                                         static_cast<size_t>(end - start));
}

// Calls show(text) for the arguments of the reply, or show_none(). Returns an error, or nothing.
template <typename Show, typename ShowNone>
Bytes show_elements(Context& cx, const SortOptions& options, std::span<const SortElement> elements,
                    const Show& show, const ShowNone& show_none) {
  std::vector<Pattern> patterns(options.gets.begin(), options.gets.end());
  for (const SortElement& element : elements) {
    if (patterns.empty()) show(element.text);
    for (size_t i = 0; i < patterns.size(); ++i) {
      if (options.gets[i] == kElementItself) {
        show(element.text);
        continue;
      }
      const LookedUp got =
          look_up(cx, patterns[i], find_named(cx, patterns[i], element.text), show);
      if (got.fault != tier::Fault::kNone) return tier::error_of(got.fault);
      if (!got.is_there) show_none();
    }
  }
  return {};
}

Bytes write_sorted(Context& cx, const SortOptions& options, std::span<const SortElement> elements,
                   Reply& reply) {
  reply.array(elements.size() * std::max<size_t>(options.gets.size(), 1));
  return show_elements(
      cx, options, elements, [&](Bytes text) { reply.bulk(text); }, [&] { reply.null(); });
}

// A cold value may turn out to be unreadable, so the client gets the reply only when it is whole.
void reply_from_draft(Context& cx, const SortOptions& options,
                      std::span<const SortElement> elements) {
  Output draft;
  if (cx.session != nullptr)
    draft.set_limit(reply_bytes_max(*cx.session, cx.server.options.current()));
  draft.open(nullptr);
  Reply reply(draft, cx.reply.resp());
  const Bytes error = write_sorted(cx, options, elements, reply);
  draft.close();
  if (!error.empty()) return cx.reply.error(error);
  if (draft.is_cut()) return cx.reply.output().cut(draft.why_cut());
  while (const Output::Segment* const part = draft.segments()) {
    cx.reply.output().append({part->data, part->size});
    draft.consume(part->size);
  }
}

void store_sorted(Context& cx, const SortOptions& options, std::span<const SortElement> elements) {
  const Key key(options.store);
  Keyspace& keyspace = cx.keys.at(key);
  ListBuilder list(keyspace.heap(),
                   List::limit_of(cx.server.options.current().list_max_listpack_size),
                   keyspace.plain_depths(cx.keys.db(), key.bytes).list);
  bool allowed = true;
  constexpr size_t kEntryBytes = 8;  // what a listpack adds to an element
  CommandMemory memory(cx);
  size_t plain_bytes = 0;
  const auto push = [&](Bytes text) {
    plain_bytes += text.size() + kEntryBytes;
    if (allowed && memory.take(text.size() + kEntryBytes))
      allowed = list.add(listpack::Element(text));
  };
  const Bytes error = show_elements(cx, options, elements, push, [&] { push(Bytes()); });
  if (!error.empty()) return cx.reply.error(error);
  if (!allowed) return cx.reply.error(err::kStringTooLong);
  if (!memory.finish() || !reserve_for_write(cx, 0, plain_bytes)) return;
  const size_t count = list.size();
  const Found old = cx.keys.edit(key);
  if (count > 0) {
    if (!fits_map(cx, cx.keys.db(), key, keyspace.weight_for(key, 0) + list.bytes())) return;
    if (!written(cx, list.put(keyspace, cx.keys.db(), key, old, Event::kSortstore))) return;
  } else if (old) {
    cx.keys.remove(key, old, Event::kDel);
  }
  cx.reply.integer(static_cast<int64_t>(count));
}

// In a cluster, a pattern must have a hash tag before its star that leads to the slot of the key.
Bytes cluster_error(const SortOptions& options, uint32_t slot) {
  const auto leaves_slot = [&](Bytes text) {
    const Pattern pattern(text);
    return pattern.names_keys && (!pattern.has_tag() || key_slot(pattern.before) != slot);
  };
  if (leaves_slot(options.by)) return err::kSortByInCluster;
  return std::ranges::any_of(options.gets, leaves_slot) ? err::kSortGetInCluster : Bytes();
}

void sort_key(Context& cx, Args args, bool may_store) {
  SortOptions options;
  Bytes error = read_options(args.argv(), may_store, &options);
  if (error.empty() && cx.server.cluster.shows_slots() && !cx.client.replays)
    error = cluster_error(options, key_slot(args[1]));
  if (error.empty() && (options.sorted_by_key() || !options.gets.empty()) &&
      !may_read_any_key(cx, args))
    error = options.sorted_by_key() ? err::kSortByDenied : err::kSortGetDenied;
  if (!error.empty()) return cx.reply.error(error);
  const Key key(args[1]);
  const Found found = cx.keys.find(key);
  if (found && found->type() != Type::kList && found->type() != Type::kSet &&
      found->type() != Type::kZset)
    return cx.reply.error(err::kWrongType);
  CommandMemory memory(cx);
  SortOperation operation(cx, options, memory);
  operation.collect(key, found);
  if (!memory.finish()) return;
  error = operation.weigh();
  if (!memory.finish()) return;
  if (!error.empty()) return cx.reply.error(error);
  const std::span<const SortElement> elements = operation.sorted();
  if (options.stores) return store_sorted(cx, options, elements);
  if (cx.server.tier != nullptr && !options.gets.empty())
    return reply_from_draft(cx, options, elements);
  write_sorted(cx, options, elements, cx.reply);
}

void cmd_sort(Context& cx, Args args) { sort_key(cx, args, true); }
void cmd_sort_ro(Context& cx, Args args) { sort_key(cx, args, false); }

void want_shards(Args args, bool may_store, ShardSet& wanted) {
  if (args.size() < 2) return;
  wanted.add(args[1]);
  SortOptions options;
  if (!read_options(args.argv(), may_store, &options).empty()) return;
  if (options.stores) wanted.add(options.store);
  const auto want_keys_of = [&](const Pattern& pattern) {
    if (pattern.names_keys) pattern.has_tag() ? wanted.add(pattern.before) : wanted.add_all();
  };
  want_keys_of(Pattern(options.by));
  for (const Bytes get : options.gets) want_keys_of(Pattern(get));
}

void sort_shards(const Server&, Args args, ShardSet& wanted) { want_shards(args, true, wanted); }
void sort_ro_shards(const Server&, Args args, ShardSet& wanted) {
  want_shards(args, false, wanted);
}

// The destination comes from the command's own parser, because a key may be named like an option.
KeyRange store_key(std::span<const Bytes> argv) {
  SortOptions options;
  read_options(argv, true, &options);
  return options.stores ? KeyRange{options.store_at, 1, 1} : KeyRange{};
}

constexpr KeyUse kSortKeys[] = {
    {{1, 1, 1}, "RO access"}, {{}, "RO access"}, {{.find = store_key}, "OW update"}};
constexpr KeyUse kSortRoKeys[] = {{{1, 1, 1}, "RO access"}, {{}, "RO access"}};

constexpr CommandSpec kSortRows[] = {
    {.name = "sort",
     .run = cmd_sort,
     .arity = -2,
     .flags = kWrite | kDenyOom | kMovableKeys | kUsesOtherKeys,
     .keys = {1, 1, 1},
     .key_uses = kSortKeys,
     .route = Route::kCustom,
     .shards = sort_shards,
     .acl = "@set @sortedset @list @dangerous",
     .since = "1.0.0",
     .complexity = "O(N*log(M)) where N is the number of elements and M of those returned, at most",
     .summary = "Sorts the elements of a list, a set or a sorted set, and may store the result.",
     .syntax =
         "key [BY by-pattern:pattern#1] [LIMIT limit{offset count}] [GET... get-pattern:pattern#1] "
         "[order{ASC | DESC}] [sorting=ALPHA] [STORE destination:key#2]"},
    {.name = "sort_ro",
     .run = cmd_sort_ro,
     .arity = -2,
     .flags = kReadonly | kMovableKeys | kUsesOtherKeys,
     .keys = {1, 1, 1},
     .key_uses = kSortRoKeys,
     .route = Route::kCustom,
     .shards = sort_ro_shards,
     .acl = "@set @sortedset @list @dangerous",
     .since = "7.0.0",
     .complexity = "O(N*log(M)) where N is the number of elements and M of those returned, at most",
     .summary = "Sorts the elements of a list, a set or a sorted set.",
     .syntax = "key [BY by-pattern:pattern#1] [LIMIT limit{offset count}] [GET... "
               "get-pattern:pattern#1] [order{ASC | DESC}] [sorting=ALPHA]"},
};

}  // namespace

constinit const std::span<const CommandSpec> kSortCommands =
    command_rows<kSortRows, kGenericGroup>();

}  // namespace cobnut
