#include "rdb/unsupported_keys.h"

#include <algorithm>

#include "base/format.h"
#include "base/log.h"
#include "base/quoting.h"
#include "base/text.h"
#include "rdb/codec.h"
#include "rdb/format.h"
#include "rdb/module_fields.h"

namespace cobnut::rdb {

bool is_supported_type_name(Bytes name) {
  constexpr Bytes kCoreTypes[] = {"string", "list", "set", "zset", "hash", "stream"};
  if (std::ranges::count(kCoreTypes, name) > 0) return true;
  for (size_t type = 0; type < kTypeCount; type++) {
    for (const uint64_t id : codec_of(static_cast<Type>(type)).module_ids) {
      if (module_type_name(id) == name) return true;
    }
  }
  return false;
}

std::string unsupported_type_name(uint8_t type, Reader in) {
  if (type == kTypeArray) return "array";
  if (type != kTypeOldModule && static_cast<ValueType>(type) != ValueType::kModule)
    return "RDB type " + std::to_string(type);
  const uint64_t id = in.length();
  std::string name = module_type_name(id);
  if (is_supported_type_name(name)) name += " version " + std::to_string(id & kModuleVersionMask);
  return name;
}

void UnsupportedKeys::add(Bytes type, int db, Bytes key) {
  std::string name(type.substr(0, kNameBytesMax));
  if (by_type_.size() >= kTypesMax && !by_type_.contains(name)) name = kOtherTypes;
  OfType& of_type = by_type_[name];
  keys_++;
  of_type.keys++;
  if (of_type.examples.size() < kExamplesMax)
    of_type.examples.push_back({db, std::string(key.substr(0, kNameBytesMax))});
}

std::string UnsupportedKeys::describe(Bytes advice) const {
  std::string text = join(by_type_, ", ", [](const auto& each) {
    return formatted("{} ({})", printable(each.first), each.second.keys);
  });
  text.append(". ").append(advice);
  if (log::hides_user_data()) return text + ". hide-user-data-from-log no shows examples";
  return text + ". Examples: " + examples();
}

std::string UnsupportedKeys::refusal() const {
  return "it has keys of unsupported types: " +
         describe(
             "Delete them on the server that wrote it, or set skip-unsupported-keys to yes to load "
             "all other keys");
}

// Each type gets its first example before any type gets its second.
std::string UnsupportedKeys::examples() const {
  constexpr size_t kEnoughBytes = 400;
  std::string text;
  for (size_t round = 0; round < kExamplesMax; round++) {
    for (const auto& [type, of_type] : by_type_) {
      if (round >= of_type.examples.size() || text.size() >= kEnoughBytes) continue;
      const Example& example = of_type.examples[round];
      if (!text.empty()) text += ", ";
      text +=
          formatted("{} {} in database {}", printable(type), in_quotes(example.key), example.db);
    }
  }
  return text;
}

}  // namespace cobnut::rdb
