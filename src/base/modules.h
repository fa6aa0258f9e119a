// The modules of Redis whose commands are built in. Clients look for them by name, in MODULE LIST,
// HELLO and INFO.
#pragma once

#include "base/bytes.h"

namespace cobnut {

struct BuiltInModule {
  Bytes name;
  Bytes group;     // of its commands
  Bytes files[2];  // a part of the name of its library, for Redis and for Valkey
};
inline constexpr BuiltInModule kBuiltInModules[] = {
    {"ReJSON", "json", {"rejson", "libjson"}},
    {"bf", "bf", {"redisbloom", "valkey_bloom"}},
};
constexpr int kModuleVersion = 80800;  // they answer as those of Redis 8.8.0

}  // namespace cobnut
