// The versions that the program reports. Clients choose their features by the version of Redis.
#pragma once

#include <optional>
#include <string>

#include "base/bytes.h"

namespace cobnut {

constexpr char kCobnutVersion[] = "0.8.0";
constexpr char kDefaultRedisVersion[] = "7.4.0";

// The option redis-version. It is set at the start, before there is a second thread.
void set_redis_version(Bytes version);
const std::string& redis_version();

// 0x070400 for "7.4.0". Nothing: the text is not three numbers below 256 with dots between them.
std::optional<int> version_number(Bytes version);

}  // namespace cobnut
