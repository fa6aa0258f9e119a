#include "search_service/cluster/messages.h"

#include <array>
#include <bit>
#include <optional>
#include <tuple>
#include <type_traits>

namespace cobnut::search_service {
namespace {

constexpr uint64_t kFormat = 2;     // rises with each change to what members_of() lists
constexpr uint64_t kFormatMin = 1;  // Version 0.7.0 sends both formats, with the same members.
constexpr char kOtherVersion[] = "ERR the nodes have different versions of FT._NODE";
constexpr size_t kBytesPerStep = 64;

template <typename T, typename... Any>
constexpr bool kIsOneOf = (std::is_same_v<std::remove_const_t<T>, Any> || ...);

#define RETURN_MEMBERS(...)    \
  auto& [__VA_ARGS__] = whole; \
  return std::tie(__VA_ARGS__)
#define RETURN_ALL_BUT_LAST(...)     \
  auto& [__VA_ARGS__, last] = whole; \
  return std::tie(__VA_ARGS__)

// A structured binding names every member, so a struct that gains one no longer compiles here.
template <typename T>
auto members_of(T& whole) {
  using namespace search;
  if constexpr (kIsOneOf<T, NodeRequest>) {
    RETURN_ALL_BUT_LAST(kind, timeout, digest, index, fields, selection, tag_field, hashes,
                        entries);
  } else if constexpr (kIsOneOf<T, NodeAnswer>) {
    RETURN_ALL_BUT_LAST(digest, slots, targets, rows, tags, stats, state, hashes, entries);
  } else if constexpr (kIsOneOf<T, Recipe>) {
    RETURN_ALL_BUT_LAST(argv, names_only, table_bytes_max);
  } else if constexpr (kIsOneOf<T, Selection>) {
    RETURN_ALL_BUT_LAST(query, options, scorer, tanh_factor, in_keys, filters, order, sort_by,
                        descending, offset, limit, is_part, with_scores, with_distances, loads,
                        load_all);
  } else if constexpr (kIsOneOf<T, QueryOptions>) {
    auto& [dialect, parameters, fields, language, slop, in_order, verbatim, no_stop, affix,
           synonyms] = whole;
    return std::tie(dialect, parameters, fields, language, slop, in_order, verbatim, no_stop);
  } else if constexpr (kIsOneOf<T, ResultRows>) {
    RETURN_MEMBERS(total, rows, knn_k, distance_names);
  } else if constexpr (kIsOneOf<T, search::ResultRow>) {
    RETURN_MEMBERS(key, score, distance, sort_value, values);
  } else if constexpr (kIsOneOf<T, IndexStats>) {
    RETURN_MEMBERS(documents, last_serial, terms, records, segments, tail_vectors, bytes,
                   dead_bytes, term_bytes, column_bytes, document_bytes, key_bytes, vector_bytes);
  } else if constexpr (kIsOneOf<T, IndexState>) {
    RETURN_MEMBERS(backfilling, progress, out_of_memory, indexing_ms, uses, dialects, cursors,
                   cursors_max, all_cursors, failures, last_error, last_error_key);
  } else if constexpr (kIsOneOf<T, Profile>) {
    RETURN_MEMBERS(total, parsing, waiting, lookup, dialect, documents, segments, iterators,
                   stages);
  } else if constexpr (kIsOneOf<T, IteratorProfile>) {
    RETURN_MEMBERS(type, condition, children, lookup, time, reads, matches, estimate, term_count,
                   terms);
  } else if constexpr (kIsOneOf<T, std::array<bool, 4>>) {
    RETURN_MEMBERS(first, second, third, fourth);
  } else if constexpr (kIsOneOf<T, LoadItem, FieldFilter, GeoCircle, RowValue, StageProfile>) {
    RETURN_MEMBERS(first, second, third);
  } else {
    RETURN_MEMBERS(first, second);
  }
}

#undef RETURN_MEMBERS
#undef RETURN_ALL_BUT_LAST

// What a member must satisfy beyond its type.
bool is_allowed(const auto&) { return true; }
bool is_allowed(NodeRequest::Kind kind) { return kind <= NodeRequest::Kind::kAllowSynonyms; }
bool is_allowed(search::Selection::Order order) { return order <= search::Selection::Order::kAge; }
bool is_allowed(search::RowValue::Kind kind) { return kind <= search::RowValue::Kind::kNumber; }
bool is_allowed(SlotRange range) { return range.first <= range.last && range.last < kSlots; }
bool is_allowed(const search::QueryOptions& options) {
  return options.dialect >= 1 && options.dialect <= search::kDialectMax &&
         options.parameters.size() <= search::kParametersMax;
}
// The iterators form one tree.
bool is_allowed(const search::Profile& profile) {
  uint64_t missing = profile.iterators.empty() ? 0 : 1;
  for (const search::IteratorProfile& iterator : profile.iterators) {
    if (missing-- == 0) return false;
    missing += iterator.children;
  }
  return missing == 0;
}

// The bytes of a double are reversed, so a round number makes a short varint.
uint64_t bits_of(double number) { return std::byteswap(std::bit_cast<uint64_t>(number)); }
double double_of(uint64_t bits) { return std::bit_cast<double>(std::byteswap(bits)); }

class MessageWriter {
 public:
  explicit MessageWriter(search::Budget& budget) : budget_(budget) {}

  std::string message(const auto& whole) && {
    write(kFormat);
    write(whole);
    return std::move(bytes_);
  }

 private:
  void write(uint64_t number) {
    for (; number >= 0x80; number >>= 7) bytes_.push_back(static_cast<char>(number | 0x80));
    bytes_.push_back(static_cast<char>(number));
  }
  void write(double number) { write(bits_of(number)); }
  void write(search::Language language) { write(std::string(name_of(language))); }
  // The value of search-min-prefix comes last, and only if it is not the default.
  void write(const NodeRequest& request) {
    write<NodeRequest>(request);
    const uint32_t affix_bytes_min = request.selection.options.affix_bytes_min;
    if (affix_bytes_min != search::QueryOptions().affix_bytes_min) write(affix_bytes_min);
  }
  void write(const std::string& text) {
    write(text.size());
    if (budget_.step(1 + text.size() / kBytesPerStep)) bytes_.append(text);
  }
  template <typename T>
  void write(const std::optional<T>& maybe) {
    write(maybe.has_value());
    if (maybe) write(*maybe);
  }
  template <typename T>
  void write(const std::vector<T>& list) {
    write(list.size());
    for (size_t i = 0; i < list.size() && budget_.step(); i++) write(list[i]);
  }
  template <typename T>
  void write(const T& value) {
    if constexpr (std::is_scalar_v<T>) {
      write(static_cast<uint64_t>(value));
    } else {
      std::apply([this](const auto&... member) { (this->write(member), ...); }, members_of(value));
    }
    if constexpr (kIsOneOf<T, NodeRequest>) {
      if (value.kind == NodeRequest::Kind::kAggregate) write(value.recipe);
    } else if constexpr (kIsOneOf<T, NodeAnswer>) {
      if (value.part) write(*value.part);
    }
  }

  search::Budget& budget_;
  std::string bytes_;
};

class MessageReader {
 public:
  MessageReader(Bytes bytes, search::Budget& budget) : left_(bytes), budget_(budget) {}

  template <typename T>
  T message() && {
    const uint64_t format = varint();
    if (format < kFormatMin || format > kFormat) budget_.fail(kOtherVersion);
    T whole;
    read(whole);
    require(left_.empty());
    return whole;
  }

 private:
  bool require(bool holds) {
    if (!holds && budget_.ok()) budget_.fail(kMalformedMessage);
    return budget_.ok();
  }
  uint64_t varint() {
    uint64_t number = 0;
    for (int shift = 0; require(!left_.empty() && shift < 64); shift += 7) {
      const auto byte = static_cast<uint8_t>(left_[0]);
      left_.remove_prefix(1);
      number |= uint64_t{byte & 0x7Fu} << shift;
      if (byte < 0x80) return number;
    }
    return 0;
  }
  // Each element has at least one byte in the message, and so many in memory.
  size_t length(size_t element_bytes) {
    const uint64_t count = varint();
    return require(count <= left_.size()) && budget_.take(count * element_bytes) ? count : 0;
  }

  void read(double& number) { number = double_of(varint()); }
  void read(search::Language& language) {
    std::string name;
    read(name);
    const std::optional<search::Language> found = search::find_language(name);
    if (require(found.has_value())) language = *found;
  }
  void read(NodeRequest& request) {
    read<NodeRequest>(request);
    if (!left_.empty()) read(request.selection.options.affix_bytes_min);
  }
  void read(std::string& text) {
    const size_t size = length(1);
    text = left_.substr(0, size);
    left_.remove_prefix(size);
    budget_.step(2 + size / kBytesPerStep);
  }
  template <typename T>
  void read(std::optional<T>& maybe) {
    if (varint() != 0) read(maybe.emplace());
  }
  template <typename T>
  void read(std::vector<T>& list) {
    const size_t count = length(sizeof(T));
    list.reserve(count);
    while (list.size() < count && budget_.step()) read(list.emplace_back());
  }
  template <typename T>
  void read(T& value) {
    if constexpr (std::is_scalar_v<T>) {
      const uint64_t number = varint();
      value = static_cast<T>(number);
      require(static_cast<uint64_t>(value) == number);
    } else {
      std::apply([this](auto&... member) { (this->read(member), ...); }, members_of(value));
    }
    if constexpr (kIsOneOf<T, NodeRequest>) {
      if (value.kind == NodeRequest::Kind::kAggregate) read(value.recipe);
    } else if constexpr (kIsOneOf<T, NodeAnswer>) {
      if (!left_.empty()) read(value.part.emplace());
    }
    require(is_allowed(value));
  }

  Bytes left_;
  search::Budget& budget_;
};

}  // namespace

std::string encode(const NodeRequest& request, search::Budget& budget) {
  return MessageWriter(budget).message(request);
}

std::string encode(const NodeAnswer& answer, search::Budget& budget) {
  return MessageWriter(budget).message(answer);
}

std::string encode(const ProfiledAnswer& answer, search::Budget& budget) {
  return MessageWriter(budget).message(answer);
}

NodeRequest decode_request(Bytes bytes, search::Budget& budget) {
  return MessageReader(bytes, budget).message<NodeRequest>();
}

NodeAnswer decode_answer(Bytes bytes, search::Budget& budget) {
  return MessageReader(bytes, budget).message<NodeAnswer>();
}

ProfiledAnswer decode_profiled_answer(Bytes bytes, search::Budget& budget) {
  return MessageReader(bytes, budget).message<ProfiledAnswer>();
}

}  // namespace cobnut::search_service
