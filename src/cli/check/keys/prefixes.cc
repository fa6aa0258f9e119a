#include "cli/check/keys/prefixes.h"

#include <algorithm>
#include <functional>
#include <map>
#include <utility>

namespace cobnut::cli::check {
namespace {

constexpr Bytes kDelimiters = ":./|_-";
constexpr size_t kPrefixBytesMax = 128;
constexpr double kLargeShare = 0.02;  // A smaller part of the memory gets no group of its own.

class Grouping {
 public:
  explicit Grouping(const KeySample& sample) : threshold_(sample.threshold()), groups_(1) {
    for (const SampledKey& key : sample.keys()) groups_[0].keys.push_back(&key);
    large_bytes_ = kLargeShare * bytes_of(groups_[0]);
  }

  // Short prefixes are split first, so that no branch takes all groups.
  std::vector<KeyGroup> run() {
    for (size_t next = 0; next < groups_.size(); next++) split(next);
    const auto size = [&](const KeyGroup& group) { return bytes_of(group); };
    std::ranges::sort(groups_.begin() + 1, groups_.end(), std::greater(), size);
    std::ranges::rotate(groups_, groups_.begin() + 1);
    std::erase_if(groups_, [](const KeyGroup& group) { return group.keys.empty(); });
    return std::move(groups_);
  }

 private:
  double bytes_of(const KeyGroup& group) const {
    double bytes = 0;
    for (const SampledKey* key : group.keys) bytes += key->weight(threshold_) * key->bytes;
    return bytes;
  }

  // Returns the groups whose prefix is longer by one part, the largest first.
  std::vector<KeyGroup> large_branches(const KeyGroup& group) const {
    std::map<Bytes, KeyGroup> by_prefix;
    for (const SampledKey* key : group.keys) {
      const size_t delimiter = key->name.find_first_of(kDelimiters, group.prefix.size());
      const size_t end = std::min(delimiter, key->name.size() - 1) + 1;
      if (end <= group.prefix.size() || end > kPrefixBytesMax || key->name.empty()) continue;
      KeyGroup& branch = by_prefix[Bytes(key->name).substr(0, end)];
      branch.is_whole_name = delimiter == Bytes::npos;
      branch.keys.push_back(key);
    }
    std::vector<KeyGroup> large;
    for (auto& [prefix, branch] : by_prefix) {
      // One key that stands for others says nothing about their names.
      const bool is_chance = branch.keys.size() == 1 && branch.keys[0]->weight(threshold_) > 1;
      if (is_chance || bytes_of(branch) < large_bytes_) continue;
      branch.prefix = prefix;
      large.push_back(std::move(branch));
    }
    std::ranges::sort(large, std::greater(), [&](const KeyGroup& each) { return bytes_of(each); });
    return large;
  }

  // A group with too many large branches, such as one for each tenant, stays whole.
  void split(size_t index) {
    if (groups_[index].is_whole_name) return;
    std::vector<KeyGroup> branches = large_branches(groups_[index]);
    const auto in_use = std::ranges::count_if(groups_.begin() + 1, groups_.end(),
                                              [](const KeyGroup& it) { return !it.keys.empty(); });
    const size_t room = kKeyGroupsMax - 1 - static_cast<size_t>(in_use);
    if (index == 0 && branches.size() > room) branches.resize(room);
    if (branches.empty() || branches.size() > room) return;
    for (KeyGroup& branch : branches) {
      std::erase_if(groups_[index].keys, [&](const SampledKey* key) {
        return branch.is_whole_name ? key->name == branch.prefix
                                    : key->name.starts_with(branch.prefix);
      });
      groups_.push_back(std::move(branch));
    }
    if (index == 0 || bytes_of(groups_[index]) >= large_bytes_) return;
    const SampledKeys rest = std::exchange(groups_[index].keys, {});
    groups_[0].keys.insert(groups_[0].keys.end(), rest.begin(), rest.end());
  }

  const double threshold_;
  double large_bytes_ = 0;
  std::vector<KeyGroup> groups_;  // The first has the empty prefix.
};

}  // namespace

std::vector<KeyGroup> group_by_prefix(const KeySample& sample) { return Grouping(sample).run(); }

}  // namespace cobnut::cli::check
