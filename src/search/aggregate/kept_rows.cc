// For the first k rows it holds up to 2k and a batch, and then drops all but k. The worst of these
// rejects most later rows with one comparison. That costs as much as a heap, and frees in bulk.
#include <algorithm>

#include "search/aggregate/sink.h"

namespace cobnut::search::aggregation {
namespace {

class KeptRows final : public Sink {
 public:
  KeptRows(SortStep sort, size_t bytes_max, Budget& budget)
      : sort_(std::move(sort)), bytes_max_(bytes_max), budget_(budget) {}
  ~KeptRows() override { names_.clear(budget_); }

  void add(const Frame& batch) override {
    if (kept_.columns.empty()) kept_.columns = batch.empty_columns();
    kept_.total += batch.total;
    for (size_t row = 0; row < batch.size && budget_.step(); ++row) {
      if (admits(batch, row)) append(batch, row);
    }
    if (kept_.size / 2 > sort_.kept_max) prune();
    if (kept_.pool.bytes() > bytes_max_) budget_.fail(Budget::kTooLarge);
  }

  Frame finish() override {
    for (FrameColumn& column : kept_.columns)  // gives the spare room back
      column.fill(kept_.size, budget_, [&](size_t row) { return column.values[row]; });
    return std::move(kept_);
  }

  Frame partial() override {
    if (kept_.size > sort_.kept_max) run_step(sort_, kept_, budget_);
    return std::move(kept_);
  }
  std::vector<FrameColumn> partial_columns() const override { return kept_.empty_columns(); }
  void merge(const Frame& batch) override { add(batch); }

 private:
  bool admits(const Frame& batch, size_t row) {
    if (sort_.keys.empty() || sort_.kept_max == 0) return kept_.size < sort_.kept_max;
    if (!is_pruned_) return true;
    for (const Property& key : sort_.keys) {
      const Value worst = kept_.columns[key.column].values[sort_.kept_max - 1];
      budget_.step(worst.cost());
      const int order = compare_keys(batch.columns[key.column].values[row], worst, key.descending);
      if (order != 0) return order < 0;
    }
    return false;
  }

  void append(const Frame& batch, size_t row) {
    for (size_t i = 0; i < kept_.columns.size(); ++i) {
      FrameColumn& column = kept_.columns[i];
      ValuePool& pool = column.role == FrameColumn::Role::kKey ? names_ : kept_.pool;
      column.append(pool.copy(batch.columns[i].values[row], budget_), budget_);
    }
    kept_.size++;
  }

  void prune() {
    run_step(sort_, kept_, budget_);
    kept_.compact(budget_);
    names_.clear(budget_);
    is_pruned_ = true;
  }

  const SortStep sort_;
  const size_t bytes_max_;
  Budget& budget_;
  Frame kept_;
  ValuePool names_;         // A ResultTable keeps the names of keys apart from its frame.
  bool is_pruned_ = false;  // The first `kept_max` rows are sorted.
};

}  // namespace

std::unique_ptr<Sink> keep_rows(SortStep sort, size_t bytes_max, Budget& budget) {
  return std::make_unique<KeptRows>(std::move(sort), bytes_max, budget);
}

}  // namespace cobnut::search::aggregation
