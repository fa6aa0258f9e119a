#include "types/hash/layout_learner.h"

#include <algorithm>
#include <array>
#include <bit>
#include <memory>
#include <unordered_map>
#include <vector>

namespace cobnut {
namespace {

constexpr size_t kSamplesOfLayout = 8;
constexpr size_t kSampleTextBytesMax = 32 << 10;  // kColumnsMax names of 64 bytes

std::atomic<bool> shares_all_names{false};

using NameList = std::vector<Bytes>;

struct NameSample {
  uint64_t key;
  std::unique_ptr<const Layout> names;
};

// Collects samples that have the same anchor, until they are enough for a layout.
class Drafts {
 public:
  // Returns the earlier samples of the anchor if they are enough. Otherwise it may keep this one.
  std::vector<NameSample> add(uint64_t anchor, uint64_t key, std::span<const Bytes> names) {
    Draft& draft = drafts_[anchor % drafts_.size()];
    if (draft.anchor != anchor) {
      // The first sample is not copied, because most anchors never come again.
      if (--draft.credit < 0) restart(draft, anchor, key);
      return {};
    }
    if (key == draft.first_key) return {};
    auto sample = std::ranges::find(draft.samples, key, &NameSample::key);
    if (sample != draft.samples.end()) {
      bytes_ -= sample->names->memory_bytes();
    } else if (draft.samples.size() + 1 == kSamplesOfLayout) {
      return restart(draft);
    } else {
      sample = draft.samples.insert(sample, {key, nullptr});
      draft.credit += kCreditOfSample;
    }
    sample->names = std::make_unique<const Layout>(names);
    bytes_ += sample->names->memory_bytes();
    while (bytes_ > kBytesMax) restart(drafts_[next_victim_++ % drafts_.size()]);
    return {};
  }

 private:
  static constexpr size_t kBytesMax = 1 << 20;
  static constexpr int kCreditOfSample = 8;

  struct Draft {
    uint64_t anchor = 0, first_key = 0;
    int credit = 0;  // how many samples with other anchors the draft survives
    std::vector<NameSample> samples;
  };

  std::vector<NameSample> restart(Draft& draft, uint64_t anchor = 0, uint64_t key = 0) {
    for (const NameSample& sample : draft.samples) bytes_ -= sample.names->memory_bytes();
    return std::exchange(draft, {.anchor = anchor, .first_key = key, .credit = 1}).samples;
  }

  std::array<Draft, 1024> drafts_;
  size_t bytes_ = 0, next_victim_ = 0;
};

Mutex drafts_mutex;
Drafts drafts GUARDED_BY(drafts_mutex);

bool has_name(const Layout* layout, Bytes name) {
  return layout != nullptr && layout->column_of(name) != kOwnName;
}

// Returns the least hash of the names that `closest` lacks. Similar hashes probably agree on it
// (MinHash). Keys use one of two hash functions, in case one picks a name that many tables have.
uint64_t anchor_of(uint64_t key, std::span<const Bytes> names, const Layout* closest) {
  uint64_t anchor = UINT64_MAX;
  for (const Bytes name : names) {
    if (!has_name(closest, name))
      anchor = std::min(anchor, std::rotl(field_name_hash(name), key % 2 == 0 ? 0 : 32));
  }
  return anchor;
}

// Removes the names that only one list has. Returns false if those were most of the last list, or
// of all lists. The anchor proves nothing, so one name of each list does not count.
bool keep_repeated_names(std::vector<NameList>& lists) {
  std::unordered_map<Bytes, size_t> counts;
  for (const NameList& list : lists)
    for (const Bytes name : list) counts[name]++;
  size_t kept = 0, removed = 0, removed_last = 0;
  for (NameList& list : lists) {
    removed += removed_last = std::erase_if(list, [&](Bytes name) { return counts[name] == 1; });
    kept += list.size();
  }
  return kept > lists.size() + removed && lists.back().size() > 1 + removed_last;
}

// Returns each name once, in the order of all lists if they agree on one. The next name is always
// the one that the fewest lists want to have later.
NameList merge_in_order(const std::vector<NameList>& lists) {
  struct Name {
    Bytes text;
    size_t later = 0;  // lists in which it follows a name that is not merged yet
    bool is_merged = false;
  };
  std::unordered_map<Bytes, Name> names;
  std::vector<std::vector<Name*>> stacks;
  for (const NameList& list : lists) {
    std::vector<Name*>& stack = stacks.emplace_back();
    for (size_t i = list.size(); i-- > 0;) {
      stack.push_back(&names.try_emplace(list[i], Name{list[i]}).first->second);
      stack.back()->later += i > 0;
    }
  }
  for (NameList merged;;) {
    Name* next = nullptr;
    for (const std::vector<Name*>& stack : stacks) {
      if (!stack.empty() && (next == nullptr || stack.back()->later < next->later))
        next = stack.back();
    }
    if (next == nullptr) return merged;
    merged.push_back(next->text);
    next->is_merged = true;
    for (std::vector<Name*>& stack : stacks) {
      while (!stack.empty() && stack.back()->is_merged) {
        stack.pop_back();
        if (!stack.empty()) stack.back()->later--;
      }
    }
  }
}

// The new layout includes `closest` if that seems to belong to the same table. So each rare column
// of a table costs one more layout, and not one for each combination. That ends when most of its
// names are out of use, as happens to names with a date.
LayoutReference add_layout(std::vector<NameList> lists, const Layout* closest, size_t known_names) {
  const size_t shared_names = lists.back().size();
  if (shared_names <= known_names) return {};
  NameList merged = merge_in_order(lists);
  if (closest != nullptr && 4 * known_names >= 3 * shared_names) {
    lists.emplace_back(closest->names().begin(), closest->names().end());
    NameList both = merge_in_order(lists);
    if (both.size() <= std::min(kColumnsMax, 4 * merged.size() + 16)) merged = std::move(both);
  }
  return merged.size() <= kColumnsMax ? layout_table.add(merged) : LayoutReference();
}

size_t used_sixteenths() {
  return std::max(layout_table.size() * 16 / LayoutTable::kNumbers,
                  layout_table.bytes() * 16 / LayoutTable::kBytesMax);
}

}  // namespace

// One key in eight is a sample. That rate halves with each sixteenth of the table that is in use.
bool is_layout_sample(uint64_t key) {
  return key / 2 % (uint64_t{8} << used_sixteenths()) == 0 ||
         shares_all_names.load(std::memory_order_relaxed);
}

std::optional<uint64_t> as_layout_sample(uint64_t key) {
  if (used_sixteenths() >= 8) return std::nullopt;
  return key << 12;
}

LayoutReference learn_layout(uint64_t key, std::span<const Bytes> names, const Layout* closest) {
  size_t text_bytes = 0;
  for (const Bytes name : names) text_bytes += name.size();
  if (names.size() > kColumnsMax || text_bytes > kSampleTextBytesMax) return {};
  std::vector<NameSample> samples;
  if (!shares_all_names.load(std::memory_order_relaxed)) {
    const uint64_t anchor = anchor_of(key, names, closest);
    if (names.size() == 1 || !drafts_mutex.try_lock()) return {};
    samples = drafts.add(anchor, key, names);
    drafts_mutex.unlock();
    if (samples.empty()) return {};
  }
  std::vector<NameList> lists;
  lists.reserve(kSamplesOfLayout);
  for (const NameSample& sample : samples)
    lists.emplace_back(sample.names->names().begin(), sample.names->names().end());
  lists.emplace_back(names.begin(), names.end());
  if (!samples.empty() && !keep_repeated_names(lists)) return {};
  const auto is_known = [&](Bytes name) { return has_name(closest, name); };
  return add_layout(std::move(lists), closest,
                    static_cast<size_t>(std::ranges::count_if(names, is_known)));
}

void share_all_field_names(bool on) { shares_all_names.store(on); }

}  // namespace cobnut
