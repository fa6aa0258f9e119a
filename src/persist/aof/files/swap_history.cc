#include "persist/aof/files/swap_history.h"

#include <numeric>
#include <utility>

#include "base/numbers.h"
#include "base/text.h"

namespace cobnut::aof {

std::optional<SwapContent> swap_in(const Record& record) {
  if (record.kind != Record::Kind::kCommand || record.argv.size() != 3 ||
      !equal_ignore_case(record.argv[0], "swapdb"))
    return std::nullopt;
  return SwapContent{static_cast<int>(parse_int(record.argv[1]).value_or(0)),
                     static_cast<int>(parse_int(record.argv[2]).value_or(0))};
}

void SwapHistory::note(uint32_t serial, int a, int b) {
  std::map<int, int>& before = files_[serial];
  before.try_emplace(a, a);
  before.try_emplace(b, b);
  std::swap(before[a], before[b]);
}

void SwapHistory::forget_before(uint32_t serial) {
  files_.erase(files_.begin(), files_.lower_bound(serial));
}

std::vector<uint16_t> SwapHistory::databases_before(uint32_t serial, int databases) const {
  std::vector<uint16_t> origins(static_cast<size_t>(databases));
  std::iota(origins.begin(), origins.end(), 0);
  for (auto file = files_.lower_bound(serial); file != files_.end(); file++) {
    const std::vector<uint16_t> earlier = origins;
    for (const auto& [after, before] : file->second)
      origins[static_cast<size_t>(after)] = earlier[static_cast<size_t>(before)];
  }
  return origins;
}

}  // namespace cobnut::aof
