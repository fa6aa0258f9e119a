#include "command_api/introspection.h"

#include <algorithm>

namespace cobnut {
namespace {

struct FlagName {
  uint64_t flag;
  std::string_view name;
};
constexpr FlagName kFlagNames[] = {
    {kWrite, "write"},          {kReadonly, "readonly"},
    {kDenyOom, "denyoom"},      {kAdmin, "admin"},
    {kPubsub, "pubsub"},        {kNoscript, "noscript"},
    {kBlocking, "blocking"},    {kLoading, "loading"},
    {kStale, "stale"},          {kSkipMonitor, "skip_monitor"},
    {kAsking, "asking"},        {kFast, "fast"},
    {kNoAuth, "no_auth"},       {kNoMandatoryKeys, "no_mandatory_keys"},
    {kProtected, "protected"},  {kNoAsyncLoading, "no_async_loading"},
    {kNoMulti, "no_multi"},     {kMovableKeys, "movablekeys"},
    {kAllowBusy, "allow_busy"}, {kTouchesArbitraryKeys, "touches_arbitrary_keys"},
};

constexpr std::string_view kCategories[] = {
    "keyspace", "read",   "write",       "set",       "sortedset",  "list",        "hash",
    "string",   "bitmap", "hyperloglog", "geo",       "stream",     "pubsub",      "admin",
    "fast",     "slow",   "blocking",    "dangerous", "connection", "transaction", "scripting",
    "json",     "bloom",  "search",      "throttle",
};
static_assert(std::ranges::all_of(kTypeRows,
                                  [](const TypeRow& row) {
                                    return std::ranges::count(kCategories, row.acl_category) == 1;
                                  }),
              "each Type needs its ACL category");

constexpr FlagName kImpliedCategories[] = {
    {kWrite, "write"},   {kReadonly, "read"}, {kAdmin, "admin"},       {kAdmin, "dangerous"},
    {kPubsub, "pubsub"}, {kFast, "fast"},     {kBlocking, "blocking"},
};

// Whether the row lists the category itself, as in "@keyspace @dangerous".
bool row_names(const CommandSpec& spec, std::string_view category) {
  for (std::string_view rest = spec.acl; rest.size() > category.size();) {
    const size_t end = std::min(rest.find(' '), rest.size());
    if (end == category.size() + 1 && rest.substr(1, category.size()) == category) return true;
    rest.remove_prefix(std::min(end + 1, rest.size()));
  }
  return false;
}

}  // namespace

AclCategory::AclCategory(std::string_view name) : name_(name), is_slow_(name == "slow") {
  for (const FlagName& implied : kImpliedCategories) {
    if (implied.name == name) flag_ = implied.flag;
  }
}

bool AclCategory::includes(const CommandSpec& spec) const {
  const auto has = [&](uint64_t flag) { return (spec.flags & flag) != 0; };
  if (row_names(spec, name_)) return true;
  if (is_slow_) return !has(kFast);
  if (!has(flag_)) return false;
  // FT._NODE can do what any search command does, so @read and @write must not grant it.
  const bool is_for_nodes = has(kSearches) && has(kAdmin);
  if (flag_ == kReadonly) return !is_for_nodes && !row_names(spec, "scripting");
  return flag_ != kWrite || !is_for_nodes;
}

std::vector<std::string_view> flag_names(const CommandSpec& spec) {
  uint64_t flags = spec.flags;
  if (spec.keys.movable()) flags |= kMovableKeys;
  std::vector<std::string_view> names;
  for (const FlagName& known : kFlagNames) {
    if (flags & known.flag) names.push_back(known.name);
  }
  return names;
}

std::vector<std::string_view> flag_names(KeyFlags flags) {
  std::vector<std::string_view> names;
  for (size_t bit = 0; bit < std::size(KeyFlags::kNames); bit++) {
    if (flags.has(1u << bit)) names.push_back(KeyFlags::kNames[bit]);
  }
  return names;
}

std::span<const std::string_view> acl_categories() { return kCategories; }

std::vector<std::string_view> acl_categories(const CommandSpec& spec) {
  std::vector<std::string_view> categories;
  for (const std::string_view category : kCategories) {
    if (AclCategory(category).includes(spec)) categories.push_back(category);
  }
  return categories;
}

std::vector<KeyUse> key_uses(const CommandSpec& spec) {
  std::vector<KeyUse> uses(spec.key_uses.begin(), spec.key_uses.end());
  if (uses.empty()) uses.push_back({spec.keys, spec.key_flags});
  std::erase_if(uses, [](const KeyUse& use) { return !use.flags.has(KeyFlags::kAnyNamed); });
  return uses;
}

}  // namespace cobnut
