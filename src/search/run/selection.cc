#include "search/run/selection.h"

#include <algorithm>
#include <bit>
#include <utility>

#include "base/hash.h"
#include "search/run/ranking.h"

namespace cobnut::search {
namespace {

constexpr size_t kStepsPerRow = 10;

using KeyOfRow = RankKey (*)(const ResultRow&);

RankKey by_distance(const ResultRow& row) { return {row.distance}; }
RankKey by_score(const ResultRow& row) { return {-row.score}; }
RankKey by_sort_value(const ResultRow& row) { return RankKey::of(row.sort_value); }

void sort_by(KeyOfRow key_of, bool descends, std::vector<ResultRow>& rows, Budget& budget) {
  Ranking ranking(rows.size(), {.keys_descend = descends}, budget);
  for (size_t i = 0; i < rows.size() && budget.step(); i++) ranking.add(key_of(rows[i]));
  std::vector<ResultRow> sorted;
  sorted.reserve(rows.size());
  for (const Ranked& ranked : ranking.finish()) {
    if (!budget.step(kStepsPerRow)) return;
    sorted.push_back(std::move(rows[ranked.arrival]));
  }
  rows = std::move(sorted);
}

void cut_page(uint64_t offset, uint64_t limit, std::vector<ResultRow>& rows, Budget& budget) {
  size_t kept = 0;
  for (size_t i = 0; i < rows.size() && budget.step(kStepsPerRow); i++) {
    ResultRow row = std::move(rows[i]);
    if (i >= offset && kept < limit) rows[kept++] = std::move(row);
  }
  rows.resize(kept);
}

// A key that is being migrated may be on two nodes.
ResultRows join_without_duplicates(std::vector<ResultRows>& parts, Budget& budget) {
  size_t count = 0;
  for (const ResultRows& part : parts) count += part.rows.size();
  ResultRows joined{0, {}, parts.front().knn_k, std::move(parts.front().distance_names)};
  joined.rows.reserve(count);
  std::vector<const ResultRow*> table(std::bit_ceil(2 * count));  // with linear probing
  const size_t mask = table.size() - 1;
  for (ResultRows& part : parts) {
    joined.total += std::max<uint64_t>(part.total, part.rows.size());
    for (ResultRow& row : std::exchange(part.rows, {})) {
      if (!budget.step(kStepsPerRow)) return joined;
      size_t at = keyed_hash(row.key) & mask;
      while (table[at] != nullptr && table[at]->key != row.key) at = (at + 1) & mask;
      if (table[at] == nullptr)
        table[at] = &joined.rows.emplace_back(std::move(row));
      else
        joined.total--;
    }
  }
  return joined;
}

}  // namespace

size_t ResultRow::bytes() const {
  size_t sum = sizeof(ResultRow) + key.size() + sort_value.text.size();
  for (const NamedValue& named : values)
    sum += sizeof(NamedValue) + named.name.size() + named.value.text.size();
  return sum;
}

void sort_rows(const Selection& selection, ResultRows& found, Budget& budget) {
  if (selection.order == Selection::Order::kField)
    sort_by(by_sort_value, selection.descending, found.rows, budget);
  else if (found.knn_k)
    sort_by(by_distance, false, found.rows, budget);
  else if (selection.order == Selection::Order::kRank)
    sort_by(by_score, false, found.rows, budget);
}

ResultRows merge_rows(const Selection& selection, std::vector<ResultRows> parts, Budget& budget) {
  if (parts.empty()) return {};
  ResultRows merged = join_without_duplicates(parts, budget);
  if (merged.knn_k) {
    merged.total = std::min(merged.total, *merged.knn_k);
    sort_by(by_distance, false, merged.rows, budget);
    cut_page(0, *merged.knn_k, merged.rows, budget);
  }
  sort_rows(selection, merged, budget);
  cut_page(selection.offset, selection.limit, merged.rows, budget);
  if (merged.rows.size() > kRowsMax) budget.fail(kTooManyRows);
  return merged;
}

}  // namespace cobnut::search
