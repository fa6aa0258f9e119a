#include "server_state/cluster_cursor.h"

#include <array>
#include <vector>

#include "base/hash.h"
#include "command_api/scan_arguments.h"

namespace cobnut {
namespace {

constexpr size_t kRunIdDigits = 10;  // hex digits in an origin

using HashTag = std::array<char, 4>;  // three letters reach every slot; a zero ends them

// Tries all words, the short ones first.
std::vector<HashTag> find_hash_tags() {
  constexpr Bytes kLetters = "0123456789ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz";
  std::vector<HashTag> tags(kSlots);
  for (size_t number = 1, missing = kSlots; missing > 0; number++) {
    std::string word;
    for (size_t rest = number; rest > 0; rest = (rest - 1) / kLetters.size())
      word.insert(word.begin(), kLetters[(rest - 1) % kLetters.size()]);
    HashTag& tag = tags[key_slot(word)];
    if (tag[0] != 0) continue;
    word.copy(tag.data(), tag.size() - 1);
    missing--;
  }
  return tags;
}

}  // namespace

std::optional<ClusterCursor> ClusterCursor::parse(Bytes text) {
  const size_t first = text.find('-'), second = text.find('-', first + 1);
  if (second == Bytes::npos) return std::nullopt;
  const std::optional<uint64_t> inner = parse_scan_cursor(text.substr(second + 1));
  if (!inner) return std::nullopt;
  return ClusterCursor{text.substr(0, first), key_slot(text), *inner};
}

std::string ClusterCursor::text() const {
  static const std::vector<HashTag> tags = find_hash_tags();
  return std::string(origin) + "-{" + tags[slot].data() + "}-" + std::to_string(inner);
}

std::string ClusterCursor::origin_of(Bytes run_id, uint32_t end_slot) {
  return std::string(run_id.substr(0, kRunIdDigits)) + "." + std::to_string(end_slot);
}

bool ClusterCursor::is_for_target(Bytes text, Bytes run_id) {
  const std::optional<ClusterCursor> cursor = parse(text);
  return cursor && cursor->origin != kUnbegun &&
         !cursor->origin.starts_with(run_id.substr(0, kRunIdDigits));
}

}  // namespace cobnut
