// Which older files a compaction empties. It takes those first that free the most for the least
// copying, and prefers old ones: what has lived for long is likely to go on living, so waiting
// would free little more. This is the cost-benefit rule of log-structured file systems.
#pragma once

#include <cstdint>
#include <set>
#include <vector>

#include "persist/aof/files/log_format.h"

namespace cobnut::aof {

struct OlderFile {
  FileName name;
  uint64_t bytes = 0;
  uint64_t living = 0;  // bytes of its records that count
  uint64_t cost = 0;    // bytes to copy. A value in parts is copied whole, so it may be more
  uint32_t age = 0;     // how many files the stream has begun since its youngest record
};

// Chooses files until they have `excess` bytes of garbage. A file with less than 5 % garbage is not
// worth it. Files far below `file_bytes` are merged as soon as there are many. The cost of all
// chosen files is at most `cost_max`.
std::set<FileName> choose_files(std::vector<OlderFile> files, uint64_t excess, uint64_t file_bytes,
                                uint64_t cost_max = UINT64_MAX);

}  // namespace cobnut::aof
