#include "persist/aof/compactor/file_choice.h"

#include <algorithm>
#include <functional>

namespace cobnut::aof {
namespace {

constexpr uint64_t kGarbageLeastPercent = 5;
constexpr uint64_t kSmallFilePart = 8;  // a small file has less than an eighth of the usual size
constexpr ptrdiff_t kSmallFilesMax = 16;

uint64_t garbage_of(const OlderFile& file) {
  return file.bytes - std::min(file.bytes, file.living);
}

bool has_enough_garbage(const OlderFile& file) {
  return garbage_of(file) * 100 >= file.bytes * kGarbageLeastPercent;
}

double benefit_of(const OlderFile& file) {
  return static_cast<double>(garbage_of(file)) / static_cast<double>(file.cost + 1) *
         (static_cast<double>(file.age) + 1);
}

}  // namespace

std::set<FileName> choose_files(std::vector<OlderFile> files, uint64_t excess, uint64_t file_bytes,
                                uint64_t cost_max) {
  const auto is_small = [&](const OlderFile& file) {
    return std::max(file.bytes, file.cost) < file_bytes / kSmallFilePart;
  };
  const bool merges = std::ranges::count_if(files, is_small) > kSmallFilesMax;
  std::ranges::sort(files, std::greater(), benefit_of);
  std::set<FileName> chosen;
  uint64_t freed = 0;
  for (const OlderFile& file : files) {
    const bool pays = has_enough_garbage(file);
    if (!(pays && freed < excess) && !(merges && is_small(file))) continue;
    if (file.cost > cost_max) continue;
    cost_max -= file.cost;
    chosen.insert(file.name);
    freed += garbage_of(file);
  }
  return chosen;
}

CompactionStep choose_step(std::span<const OlderFile> files, uint64_t cost_max) {
  CompactionStep step;
  for (const OlderFile& file : files) {
    const uint64_t cost = file.cost + file.changed;
    const bool can_go = !file.is_shared && step.cost + cost <= cost_max;
    if (file.changed != 0 && !can_go) break;
    step.passed++;
    if (!can_go || (file.changed == 0 && !has_enough_garbage(file))) continue;
    step.chosen.insert(file.name);
    step.cost += cost;
    step.placed += file.changed;
    step.freed += file.bytes;
  }
  return step;
}

size_t files_worth_steps(std::span<const OlderFile> files, uint64_t cost_max) {
  size_t worth = 0;
  uint64_t room = cost_max, most = cost_max;
  for (size_t i = 0; i < files.size(); i++) {
    const CompactionStep step = choose_step(files.subspan(i, 1), room);
    if (step.passed == 0) break;
    room = room - step.cost + step.freed;
    if (room >= most) worth = i + 1;
    most = std::max(most, room);
  }
  return worth;
}

uint64_t file_bytes_for(uint64_t reserve, uint64_t disk_bytes, uint64_t marks_bytes) {
  constexpr uint64_t kFilesMax = 512;  // Files are large enough that this many fill the disk.
  constexpr uint64_t kFileBytesMin = 64 << 10;
  const uint64_t share = reserve / 4;
  const uint64_t files = std::clamp<uint64_t>(share / marks_bytes, 1, kFilesMax);
  return std::max({share, disk_bytes / files, kFileBytesMin});
}

}  // namespace cobnut::aof
