// The rows of INFO search.
#include "metrics/metric_rows.h"

namespace cobnut::metric_rows {
namespace {

template <uint64_t SearchIndexStats::*kField>
Value of_indexes(const Stats& stats) {
  uint64_t sum = 0;
  for (const SearchIndexStats& index : stats.indexes) sum += index.*kField;
  return sum;
}

const Metric kSearchRows[] = {
    {"Search", "search_number_of_indexes", kGauge,
     [](const Stats& f) -> Value { return uint64_t{f.indexes.size()}; }, "search indexes"},
    {"Search", "search_documents", kGauge, of_indexes<&SearchIndexStats::documents>,
     "documents in all indexes"},
    {"Search", "search_used_memory_indexes", kGauge, of_indexes<&SearchIndexStats::bytes>,
     "the part of used_memory that indexes and their queues take"},
    {"Search", "search_errors_indexing_failures", kGauge, of_indexes<&SearchIndexStats::failures>,
     "writes that the current indexes skipped because of a bad value"},
    {"Search", "search_queue_bytes", kGauge, of_indexes<&SearchIndexStats::queue_bytes>,
     "bytes of changes that wait to be indexed"},
    {"Search", "search_tail_vectors", kGauge, of_indexes<&SearchIndexStats::tail_vectors>,
     "vectors that queries scan, because they are not in their graph yet"},
    {"Search", "search_backfills", kGauge, of_indexes<&SearchIndexStats::backfilling>,
     "indexes that still read the existing keys"},
    {"Search", "search_missing_indexes", kGauge,
     [](const Stats& f) -> Value { return uint64_t{f.missing_indexes.size()}; },
     "indexes of Redis or Valkey that were not imported, and that nobody has created here"},
};

}  // namespace

std::span<const Metric> search_rows() { return kSearchRows; }

}  // namespace cobnut::metric_rows
