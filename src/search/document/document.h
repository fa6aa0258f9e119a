// A copy of the indexed fields of one key, on its way from the writer's shard into a segment.
//
// Values stand in the order of their fields' numbers. A JSON path or an SQL array may give several
// values, and a field that the key lacks has none. Texts and tags are raw: nothing is split,
// trimmed or lowered. Numbers, points and vectors have been checked.
//
// Owner: one thread at a time. Cost: one allocation, with 8 bytes beside each value.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>

#include "base/bytes.h"
#include "search/keys.h"
#include "search/text/language.h"

namespace cobnut::search {

struct FieldValue {
  uint16_t field;  // its index in Definition::fields
  bool is_null;    // JSON's null or empty array: the field is not missing, but has nothing to index
  Bytes bytes;     // a text, tags, or a vector's finite components in its own type; not aligned
  bool is_one_tag = false;  // the field's separator does not split it

  double number() const { return load_as<double>(bytes.data()); }  // never NaN
  double longitude() const { return number(); }
  double latitude() const { return load_as<double>(bytes.data() + sizeof(double)); }
};

// for (const FieldValue value : document.values)
class FieldValues {
  struct Head {
    uint32_t size;
    uint16_t field;
    uint8_t is_null, is_one_tag;
  };

 public:
  struct Iterator {
    const char* at;

    FieldValue operator*() const {
      const auto head = load_as<Head>(at);
      return {head.field, head.is_null != 0, {at + sizeof(Head), head.size}, head.is_one_tag != 0};
    }
    void operator++() { at += sizeof(Head) + load_as<Head>(at).size; }
    bool operator==(const Iterator&) const = default;
  };
  Iterator begin() const { return {packed_.data()}; }
  Iterator end() const { return {packed_.data() + packed_.size()}; }
  Bytes packed() const { return packed_; }

  // -- each REQUIRES that no later field has a value yet
  void add(uint16_t field, Bytes bytes, bool is_one_tag = false) {
    add_head({static_cast<uint32_t>(bytes.size()), field, 0, is_one_tag});
    packed_.append(bytes);
  }
  void add_number(uint16_t field, double number) { add(field, bytes_of(number)); }
  void add_point(uint16_t field, double longitude, double latitude) {
    const double point[] = {longitude, latitude};
    add(field, bytes_of(point));
  }
  void add_null(uint16_t field) { add_head({0, field, 1, 0}); }
  void clear() { packed_.clear(); }

 private:
  template <typename T>
  static Bytes bytes_of(const T& value) {
    return {reinterpret_cast<const char*>(&value), sizeof(value)};
  }
  void add_head(Head head) { packed_.append(bytes_of(head)); }

  std::string packed_;
};

struct Document {
  enum class Kind : uint8_t {
    kIndexed,
    kRemoved,  // the key is gone, has another type, or fails FILTER. Only `id` counts
    kFailed,   // a value is bad. Only `id`, `expiry_ms` and `error` count
    kRenewed,  // the key keeps its document, if it has one. Only `id` and `expiry_ms` count
  };
  static constexpr int64_t kNoExpiry = INT64_MAX;
  static constexpr size_t kValueBytesMax = size_t{8} << 20;

  KeyId id = {};
  Kind kind = Kind::kRemoved;
  Language language = Language::kEnglish;
  float score = 1;
  int64_t expiry_ms = kNoExpiry;  // Unix ms. The key has expired when the time is greater
  uint64_t hash = 0;              // hash of the values, the score and the language
  FieldValues values = {};
  std::string error = {};

  size_t bytes() const { return sizeof(Document) + values.packed().size() + error.size(); }
};

}  // namespace cobnut::search
