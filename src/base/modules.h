// The modules of Redis whose commands are built in. Clients look for them by name, in MODULE LIST,
// HELLO and INFO.
#pragma once

#include "base/bytes.h"

namespace cobnut {

struct BuiltInModule {
  Bytes name;
  Bytes groups[2];  // the command groups that hold the module's commands
  Bytes files[2];   // a part of the name of its library, for Redis and for Valkey
};
inline constexpr BuiltInModule kBuiltInModules[] = {
    {"ReJSON", {"json"}, {"rejson", "libjson"}},
    {"bf", {"bf"}, {"redisbloom", "valkey_bloom"}},
    {"search", {"search", "suggestion"}, {"redisearch", "libsearch"}},
};
constexpr int kModuleVersion = 80800;  // they answer as those of Redis 8.8.0

// Clients would take "unknown command" for a missing module.
inline constexpr Bytes kUnsupportedModuleCommands[] = {"FT.ADD",     "FT.DEL",        "FT.DICTADD",
                                                       "FT.DICTDEL", "FT.DICTDUMP",   "FT.GET",
                                                       "FT.MGET",    "FT.SPELLCHECK", "FT.SYNADD"};

}  // namespace cobnut
