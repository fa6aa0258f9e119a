// Chooses the AOF files that a compaction deletes after copying their live values. It prefers files
// that free much space for little copying. It also prefers old files, whose remaining records tend
// to stay live. This is the cost-benefit rule of log-structured file systems.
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
  uint64_t living = 0;     // bytes of its live records
  uint64_t cost = 0;       // bytes to copy to delete it; a value split over files counts in full
  uint32_t age = 0;        // how many AOF files were begun after its youngest record
  uint64_t changed = 0;    // bytes of values that have changed since they were written here
  bool is_shared = false;  // a backup has a hard link to it, so its deletion frees nothing
};

// Chooses files to delete until their garbage adds up to `excess` bytes. The bytes to copy stay
// within `cost_max`. Files with less than 5 % garbage are skipped. But if many files are far
// smaller than `file_bytes`, those small files are chosen regardless, so that they get merged.
std::set<FileName> choose_files(std::vector<OlderFile> files, uint64_t excess, uint64_t file_bytes,
                                uint64_t cost_max = UINT64_MAX);

// One partial compaction. It runs when the disk lacks room for all changed values (G11).
struct CompactionStep {
  size_t passed = 0;  // the changed values of the first `passed` files are all copied
  std::set<FileName> chosen;
  uint64_t cost = 0;    // bytes to copy
  uint64_t placed = 0;  // the part of `cost` that copies changed values
  uint64_t freed = 0;   // bytes of the chosen files
};

// Plans a partial compaction. It goes through `files` in order, and chooses each file with outdated
// values or with enough garbage. It stops at the first file with outdated values that it cannot
// delete, because the copies would exceed `cost_max`, or because a backup has a hard link to it.
CompactionStep choose_step(std::span<const OlderFile> files, uint64_t cost_max);

// Simulates partial compactions of `files` in order, starting with `cost_max` bytes of free space.
// Returns the number of files after which the most space is free.
size_t files_worth_steps(std::span<const OlderFile> files, uint64_t cost_max);

// Returns an AOF file size that lets a partial compaction run with only `reserve` bytes free. The
// size is normally a quarter of `reserve`. Each file also needs `marks_bytes` for its bitmaps of
// live records. Files are made larger if a full disk's bitmaps would exceed a quarter of `reserve`.
uint64_t file_bytes_for(uint64_t reserve, uint64_t disk_bytes, uint64_t marks_bytes);

}  // namespace cobnut::aof
