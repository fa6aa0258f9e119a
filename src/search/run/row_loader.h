// Copies what a selection returns from a key into a row.
//
// Owner: the query's thread. Except for the constructor, it runs with the key's shard locked. A
// value is taken from the budget before it is copied.
#pragma once

#include <optional>
#include <span>
#include <string>
#include <vector>

#include "search/budget.h"
#include "search/document/key_content.h"
#include "search/run/selection.h"

namespace cobnut::search {

class RowLoader {
 public:
  // A bad path or an unknown SORTBY fails the budget. The arguments must outlive the loader.
  RowLoader(const Definition& definition, const Selection& selection,
            std::span<const std::string> distance_names, Budget& budget);

  // SORTBY names one of these two.
  const Field* sort_field() const { return sort_field_; }
  std::optional<size_t> sort_distance() const { return sort_distance_; }

  bool needs_value() const;  // False: a row has only the key's name and distances

  // REQUIRES: sort_field(). ENSURES: the text's size is taken from the budget.
  RowValue sort_value(KeyContent& content) const;
  // `distances` belong to the constructor's names; NaN stands for none.
  // ENSURES: ResultRow::bytes() is taken from the budget.
  ResultRow load(KeyContent& content, std::span<const double> distances) const;

 private:
  struct Column {
    enum class Kind : uint8_t { kDistance, kKey, kStored, kNumber, kArray };

    Bytes name;
    Kind kind;
    size_t distance = 0;
    Locator locator = {};
  };

  std::optional<size_t> find_distance(Bytes name) const;
  bool is_loaded(Bytes distance_name) const;
  void add_column(Bytes source, Bytes name, bool as_array);
  void set_sort();

  std::optional<RowValue> read(const Column& column, KeyContent& content,
                               std::span<const double> distances) const;
  std::optional<RowValue> read_hash(const Column& column, KeyContent& content) const;
  std::optional<RowValue> read_json(const Column& column, KeyContent& content) const;
  void add_hash_fields(const StoredKey& key, ResultRow& row) const;
  void add_value(Bytes name, RowValue value, ResultRow& row) const;
  void charge_path(const Locator& locator, const KeyContent& content) const;

  const Definition& definition_;
  const Selection& selection_;
  const std::span<const std::string> distance_names_;
  Budget& budget_;
  Locators locators_;
  std::vector<Column> columns_;
  const Field* sort_field_ = nullptr;
  Locator sort_locator_;
  std::optional<size_t> sort_distance_;
};

}  // namespace cobnut::search
