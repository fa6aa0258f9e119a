// Which older files a compaction empties. It takes those first that free the most for the least
// copying, and prefers old ones: what has lived for long is likely to go on living, so waiting
// would free little more. This is the cost-benefit rule of log-structured file systems.
#pragma once

#include <cstdint>
#include <set>
#include <span>
#include <vector>

#include "persist/aof/files/log_format.h"

namespace cobnut::aof {

struct OlderFile {
  FileName name;
  uint64_t bytes = 0;
  uint64_t living = 0;     // bytes of its records that count
  uint64_t cost = 0;       // bytes to copy. A value in parts is copied whole, so it may be more
  uint32_t age = 0;        // how many files the stream has begun since its youngest record
  uint64_t changed = 0;    // bytes of the values that have changed since their record in it
  bool is_shared = false;  // a backup has a link to it, so its deletion frees nothing
};

// Chooses files until they have `excess` bytes of garbage. A file with less than 5 % garbage is not
// worth it. Files far below `file_bytes` are merged as soon as there are many. The cost of all
// chosen files is at most `cost_max`.
std::set<FileName> choose_files(std::vector<OlderFile> files, uint64_t excess, uint64_t file_bytes,
                                uint64_t cost_max = UINT64_MAX);

// A part of a compaction whose changed values do not fit on the disk at once (G11).
struct CompactionStep {
  size_t passed = 0;  // so many files from the front have no changed value after the step
  std::set<FileName> chosen;
  uint64_t cost = 0;    // bytes to copy
  uint64_t placed = 0;  // the part of `cost` for changed values
  uint64_t freed = 0;   // bytes of the chosen files
};

// Passes the files in their order. It chooses each one that has changed values, so it frees about
// as much as it copies even without garbage. It stops at the first such file that is too dear.
CompactionStep choose_step(std::span<const OlderFile> files, uint64_t cost_max);

// Returns after how many files one step after the other has gained the most room. The first step
// may copy `cost_max`. Steps beyond these files would only use up room.
size_t files_worth_steps(std::span<const OlderFile> files, uint64_t cost_max);

// The size of files with which a step fits into `reserve`, when the log has filled `disk_bytes`.
// One file and the marks of all files each get a quarter of it. The marks go first if both cannot,
// since no compaction works without them. `marks_bytes` are those of one file.
uint64_t file_bytes_for(uint64_t reserve, uint64_t disk_bytes, uint64_t marks_bytes);

}  // namespace cobnut::aof
