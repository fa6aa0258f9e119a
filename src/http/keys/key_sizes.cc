#include "http/keys/key_sizes.h"

#include <algorithm>
#include <functional>

#include "http/json.h"
#include "http/keys/key_names.h"

namespace cobnut::http {
namespace {

// More than the page shows, so that it can tell that a name is cut.
constexpr size_t kKeyNameBytesMax = Json::kTextMax + 8;

// `17` and `3fa85f64` are ids. `v2` and `i18n` are not.
bool looks_like_id(Bytes part) {
  constexpr size_t kWordMax = 7;
  const auto digits =
      static_cast<size_t>(std::ranges::count_if(part, [](char c) { return c >= '0' && c <= '9'; }));
  return digits * 2 > part.size() || (digits > 1 && part.size() > kWordMax);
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
  PrefixNode* prefix = &all_;
  for (size_t depth = 0;; depth++) {
    prefix->keys++;
    prefix->bytes += bytes;
    const size_t colon = key.find(':');
    if (colon == Bytes::npos || depth == kDepthMax) return;
    const Bytes part = looks_like_id(key.substr(0, colon)) ? "*" : key.substr(0, colon);
    key.remove_prefix(colon + 1);
    std::vector<PrefixNode>& children = prefix->children;
    auto child = std::ranges::find(children, part, &PrefixNode::name);
    if (child == children.end()) {
      if (children.size() == kChildrenMax || prefixes_ == kPrefixesMax) return;
      prefixes_++;
      child = children.insert(children.end(), {.name = std::string(part)});
    }
    prefix = &*child;
  }
}

}  // namespace cobnut::http
