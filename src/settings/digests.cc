#include "settings/digests.h"

#include <array>

#include "base/quoting.h"
#include "base/sha1.h"
#include "settings/configuration.h"

namespace cobnut {
namespace {

enum DigestTopic : uint8_t { kOfUsers, kOfMaps, kOfMaxmemory, kOfOptions, kDigestTopics };
constexpr const char* kTopicNames[kDigestTopics] = {"users", "maps", "maxmemory", "options"};
constexpr int kDigestBits = 16;

DigestTopic topic_of_setting(const SettingName& name) {
  if (name.kind != SettingKind::kOption)
    return name.kind == SettingKind::kUser ? kOfUsers : kOfMaps;
  if (name.name == "maxmemory") return kOfMaxmemory;
  return name.runtime() == Runtime::kShared ? kOfOptions : kDigestTopics;
}

}  // namespace

// Defaults are left out, so a release that adds an option computes the same digests.
uint64_t digests_of_settings(const Options& options, const acl::UserList& users) {
  std::array<std::string, kDigestTopics> texts;
  for (const auto& [name, value] :
       changes_between(values_of(Options()), values_of(options, users))) {
    if (const DigestTopic topic = topic_of_setting(name); topic != kDigestTopics)
      texts[topic] += in_quotes(name.name) + in_quotes(*value);
  }
  uint64_t digests = 0;
  for (size_t topic = 0; topic < kDigestTopics; topic++) {
    const Sha1 sum = sha1(texts[topic]);
    digests |= (uint64_t{sum[0]} << 8 | sum[1]) << topic * kDigestBits;
  }
  return digests;
}

std::vector<std::string> differences_of_digests(uint64_t one, uint64_t other) {
  std::vector<std::string> names;
  for (size_t topic = 0; topic < kDigestTopics; topic++) {
    if (static_cast<uint16_t>((one ^ other) >> topic * kDigestBits) != 0)
      names.emplace_back(kTopicNames[topic]);
  }
  return names;
}

}  // namespace cobnut
