// What a command asks of an index, and the rows that it gets. Both are plain data that mean the
// same on every node. FT.SEARCH, FT.AGGREGATE and FT.HYBRID get all their rows from a Finder, so a
// cluster can put in one that asks the other nodes too.
//
// Owner: the query's thread.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "search/budget.h"
#include "search/query/parse.h"

namespace cobnut::search {

struct ParsedAhead;

constexpr uint64_t kRowsMax = 1'000'000;
constexpr char kTooManyRows[] = "ERR the query has more than 1000000 rows";
// Rows are streamed in batches. One ends at about so many bytes.
constexpr size_t kBatchRowsMax = 128, kBatchRowBytes = 256 << 10;
constexpr int kDialectOfArrays = 3;  // from it on, a JSON path returns all its values

// An item of RETURN or LOAD.
struct LoadItem {
  std::string source;  // without "@": a field of the schema or the hash, a JSON path, or a distance
  std::string name;    // in the row
  bool as_array = false;  // all values at a JSON path, as the text of one array
};

// FILTER or GEOFILTER of FT.SEARCH. The field's type says which.
struct FieldFilter {
  FieldNumber field = 0;
  NumberRange numbers = {};
  GeoCircle circle = {};
};

struct Selection {
  // Ties come by age. A descending sort reverses that too, so it begins with the newest write.
  enum class Order : uint8_t {
    kRank,   // the best score first; for KNN the nearest
    kField,  // by `sort_by`; rows without it come last
    kAge,    // the oldest write first; for KNN as kRank
  };
  static constexpr uint64_t kAll = UINT64_MAX;  // more than kRowsMax rows then fail find()

  // -- which keys match
  std::string query;
  QueryOptions options;
  std::string scorer;  // empty: the default
  double tanh_factor = 4;
  std::optional<std::vector<std::string>> in_keys;
  std::vector<FieldFilter> filters;

  // -- which of them are returned
  Order order = Order::kRank;
  std::string sort_by;  // a field of the schema, or a distance
  bool descending = false;
  uint64_t offset = 0, limit = 10;
  bool is_part = false;  // the rows are one node's input to merge_rows(), which cuts the page

  // -- what a row has. Its values stand in this order, each name once; what is absent is left out
  bool with_scores = false;     // else ResultRow::score may be 0
  bool with_distances = false;  // all that the query names
  std::vector<LoadItem> loads;
  bool load_all = false;  // the fields of a hash, or a JSON document as "$"

  // The result of parse_ahead(). It is not sent to other nodes.
  std::shared_ptr<const ParsedAhead> parsed;
};

struct RowValue {
  // Numbers are distances, NUMERIC fields that are named, and JSON's numbers and booleans.
  enum class Kind : uint8_t { kNull, kText, kNumber };

  Kind kind = Kind::kNull;
  double number = 0;
  std::string text = {};  // a number has one too: as FT.SEARCH returns it
};

struct NamedValue {
  std::string name;
  RowValue value;
};

struct ResultRow {
  std::string key;
  double score = 0;
  double distance = 0;  // the KNN distance
  RowValue sort_value;  // with Order::kField
  std::vector<NamedValue> values;

  size_t bytes() const;  // what a Finder has taken from the Budget for it
};

struct ResultRows {
  uint64_t total = 0;  // number of all matches, whatever the offset and the limit
  std::vector<ResultRow> rows;
  std::optional<uint64_t> knn_k;            // if the query has KNN
  std::vector<std::string> distance_names;  // all distances that the query names, KNN's first
};

class Finder {
 public:
  virtual ~Finder() = default;
  // Every error, also one in the query's text, fails the budget.
  virtual ResultRows find(const Selection& selection, Budget& budget) = 0;
};

// Sorts rows by the selection's order. Ties keep their places.
void sort_rows(const Selection& selection, ResultRows& found, Budget& budget);

// The answer to `selection`, from what the nodes have found for it with `is_part`. Of two rows with
// one key it keeps the first. Ties keep the order in which they are given.
ResultRows merge_rows(const Selection& selection, std::vector<ResultRows> parts, Budget& budget);

}  // namespace cobnut::search
