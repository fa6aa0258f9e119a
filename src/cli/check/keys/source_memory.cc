#include "cli/check/keys/source_memory.h"

#include <algorithm>
#include <cmath>

#include "base/numbers.h"

namespace cobnut::cli::check {
namespace {

// MEMORY USAGE leaves out a key's place in the hash table, and its TTL. These are about their sizes
// in Redis 7.0. Later versions need less.
constexpr double kBucketBytes = 12, kExpiryBytes = 36;
// A difference is reported if it exceeds both. The bytes cover statistics, which INFO does not
// list.
constexpr double kToleratedShare = 0.15, kToleratedBytes = 4 << 20;

}  // namespace

std::string size_text(double bytes) { return Cell::bytes(std::llround(bytes)).text; }

SourceMemory::SourceMemory(const Node& master) : address_(master.address().text()) {
  const auto bytes_of = [&](const char* field) {
    return static_cast<double>(parse_uint(master.info(field)).value_or(0));
  };
  const double replication =
      std::max(bytes_of("mem_total_replication_buffers"),
               bytes_of("mem_replication_backlog") + bytes_of("mem_clients_slaves"));
  data_bytes_ = bytes_of("used_memory") - replication;
  for (const char* field : {"used_memory_startup", "used_memory_scripts", "mem_clients_normal",
                            "mem_cluster_links", "mem_aof_buffer"})
    data_bytes_ -= bytes_of(field);
  data_bytes_ = std::max(data_bytes_, 0.0);
}

void SourceMemory::count(const DatabaseSize& database) {
  keys_ += static_cast<double>(database.keys);
  explained_bytes_ += kBucketBytes * static_cast<double>(database.keys) +
                      kExpiryBytes * static_cast<double>(database.expiring);
}

bool SourceMemory::is_outlier(const SampledKey& key) const {
  constexpr double kTimesMean = 20, kShareOfAll = 0.1;
  return data_bytes_ > 0 && key.bytes > kTimesMean * data_bytes_ / keys_ &&
         key.bytes * key.stands_for > kShareOfAll * data_bytes_;
}

void SourceMemory::compare(bool is_sampled, Section& section) const {
  const double missing = data_bytes_ - explained_bytes_;
  const double tolerated = std::max(kToleratedBytes, kToleratedShare * data_bytes_);
  if (data_bytes_ == 0 || std::abs(missing) <= tolerated) return;
  const std::string sizes = address_ + " has " + size_text(data_bytes_) + " of data, but " +
                            (is_sampled ? "the sample suggests " : "its keys take ") +
                            size_text(explained_bytes_) + ". ";
  if (is_sampled) {
    section.not_checked(sizes + "A few huge keys can cause that, so the memory below may be too " +
                        (missing > 0 ? "low" : "high") + ". Use --full-scan.");
  } else if (missing > 0) {
    section.note(sizes + "The rest may be search indexes, which the memory below lacks.");
  }
}

}  // namespace cobnut::cli::check
