#include "http/keys/key_sizes.h"

#include <algorithm>
#include <functional>

#include "http/json.h"
#include "http/keys/key_names.h"

namespace cobnut::http {
namespace {

// More than the page shows, so that it can tell that a name is cut.
constexpr size_t kKeyNameBytesMax = Json::kTextMax + 8;

bool is_key_separator(char c) { return c == ':' || c == '-' || c == '_' || c == '.' || c == '/'; }

Bytes first_key_part(Bytes key) {
  return key.substr(0,
                    static_cast<size_t>(std::ranges::find_if(key, is_key_separator) - key.begin()));
}

bool is_hex_part(Bytes part) {
  return !part.empty() && std::ranges::all_of(part, [](char c) {
    return (c >= '0' && c <= '9') || (c >= 'a' && c <= 'f') || (c >= 'A' && c <= 'F');
  });
}

// `17` and `3fa85f64` are ids. `v2` and `i18n` are not.
bool looks_like_id(Bytes part) {
  constexpr size_t kWordMax = 7;
  const auto digits =
      static_cast<size_t>(std::ranges::count_if(part, [](char c) { return c >= '0' && c <= '9'; }));
  return digits * 2 > part.size() || (part.size() > kWordMax && (digits > 1 || is_hex_part(part)));
}

// Removes the first part and its separators from `key`, and returns their name in the tree. Empty:
// no separator follows that part.
std::string take_prefix_name(Bytes& key) {
  const Bytes part = first_key_part(key);
  key.remove_prefix(part.size());
  if (key.empty()) return {};
  const bool is_id = looks_like_id(part);
  // A UUID, a date or an IP address is one id.
  while (is_id && (key.starts_with('-') || key.starts_with('.'))) {
    const Bytes group = first_key_part(key.substr(1));
    if (!is_hex_part(group)) break;
    key.remove_prefix(1 + group.size());
  }
  if (key.empty()) return {};
  std::string name(is_id ? Bytes("*") : part);
  for (; !key.empty() && is_key_separator(key.front()); key.remove_prefix(1)) name += key.front();
  return name;
}

void collect_prefix_weights(const PrefixNode& prefix, std::vector<uint64_t>& weights) {
  for (const auto& [name, child] : prefix.children) {
    weights.push_back(child.weight());
    collect_prefix_weights(child, weights);
  }
}

// Returns how many prefixes are left below `prefix`.
size_t drop_prefixes_up_to(PrefixNode& prefix, uint64_t weight) {
  std::erase_if(prefix.children,
                [&](const auto& child) { return child.second.weight() <= weight; });
  size_t left = prefix.children.size();
  for (auto& [name, child] : prefix.children) left += drop_prefixes_up_to(child, weight);
  return left;
}

}  // namespace

void KeySizes::add(Bytes key, int db, Bytes type, uint64_t bytes) {
  add_to_prefixes(key.substr(0, kKeyNameBytesMax), bytes);
  if (largest_.size() == kLargestMax && bytes <= largest_.back().bytes) return;
  largest_.insert(std::ranges::upper_bound(largest_, bytes, std::greater(), &SizedKey::bytes),
                  {std::string(truncate_name(key)), db, type, bytes});
  if (largest_.size() > kLargestMax) largest_.pop_back();
}

void KeySizes::add_to_prefixes(Bytes key, uint64_t bytes) {
  if (prefixes_ + kDepthMax > kPrefixesMax) drop_lighter_half();
  PrefixNode* prefix = &all_;
  for (size_t depth = 0;; depth++) {
    const uint64_t weight_before = prefix->weight();
    prefix->keys++;
    prefix->bytes += bytes;
    if (depth == kDepthMax) return;
    std::string name = take_prefix_name(key);
    if (name.empty()) return;
    const auto [child, is_new] = prefix->children.try_emplace(std::move(name));
    prefix = &child->second;
    if (!is_new) continue;
    prefixes_++;
    prefix->missed_bytes_max = std::min(dropped_weight_max_, weight_before);
  }
}

// No prefix outweighs its parent, so a dropped parent takes only light prefixes with it.
void KeySizes::drop_lighter_half() {
  std::vector<uint64_t> weights;
  weights.reserve(prefixes_);
  collect_prefix_weights(all_, weights);
  const auto median = weights.begin() + std::ssize(weights) / 2;
  std::ranges::nth_element(weights, median);
  dropped_weight_max_ = std::max(dropped_weight_max_, *median);
  prefixes_ = drop_prefixes_up_to(all_, *median);
}

}  // namespace cobnut::http
