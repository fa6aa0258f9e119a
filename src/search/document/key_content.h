// Finds values inside a stored hash or JSON document, for indexing and for replies.
//
// Owner: a Locator never changes, so any thread may use it. A KeyContent belongs to the thread that
// has locked the key's shard. It allocates nothing for a few short paths.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "base/bytes.h"
#include "base/result.h"
#include "search/keys.h"
#include "search/schema/definition.h"
#include "types/json/path/path.h"

namespace cobnut::search {

constexpr Bytes kKeyProperty = "__key";

// Where the keys of a map have a column of its table.
struct ColumnPlace {
  std::string prefix;
  ColumnType type = {};
  bool is_key_part = false;
  // A part of the key follows so many bytes, and then so many colons. 0 pieces: it is the last one.
  size_t key_start = 0, first_piece = 0, pieces = 0;
};

struct Locator {
  std::string field = {};                // the field to read, if the key is a hash
  json::Path path = {};                  // the path to read, if the key is a JSON document
  std::vector<ColumnPlace> places = {};  // empty, or one for each of Definition::tables
};

// Makes locators, and owns the memory of their paths.
class Locators {
 public:
  // The definition must outlive the last call of make().
  explicit Locators(const Definition& definition) : definition_(definition) {}

  Locator make(Bytes identifier);
  Status status() const;  // After a failure, no locator may be used.

 private:
  // Limit on the total length of all paths. Their parsed form is up to 50 times as large.
  static constexpr size_t kPathBytesMax = 256 << 10;

  const Definition& definition_;
  size_t path_bytes_ = 0;
  std::unique_ptr<json::Work> paths_;
};

bool has_type(const StoredKey& key, KeyType type);

// All that it returns is valid as long as the object.
class KeyContent {
 public:
  // REQUIRES: a hash or a JSON document. A stub has only key().
  explicit KeyContent(const StoredKey& key);

  const StoredKey& key() const { return key_; }
  bool is_json() const { return static_cast<bool>(root_); }

  // The column that the locator means in this key. nullptr: its text needs no conversion.
  const ColumnPlace* column(const Locator& locator) const {
    return locator.places.empty() ? nullptr : find_column(locator);
  }
  // A field of the hash, or else a part of the key. REQUIRES: a hash.
  std::optional<Bytes> field(const Locator& locator);
  json::Matches select(const Locator& locator);  // REQUIRES: a JSON document
  // The field of a hash, or the first element of its SQL array. In JSON, it is the first string,
  // number or boolean at the path or in an array there.
  std::optional<Bytes> first_text(const Locator& locator);

  // A path has taken too many steps, so results since then are incomplete.
  bool failed() const { return work_.failed(); }
  const std::string& error() const { return work_.error(); }

 private:
  const ColumnPlace* find_column(const Locator& locator) const;

  const StoredKey& key_;
  json::Node root_;
  json::Work work_;
};

// Visits the elements of an array, or else the value itself, until `visit` returns false. Returns
// whether it never did.
template <typename Visit>
bool each_element(json::Node value, const Visit& visit) {
  if (!value.is(json::Kind::kArray)) return visit(value);
  return json::each_child(value, [&](const json::Child& child) { return visit(child.value); });
}

}  // namespace cobnut::search
