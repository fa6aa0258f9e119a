// Converts serialized streams for other servers. Only Redis 8.8 and Cobnut can hold an extended
// one: StreamValue::is_extended(). A body is what append_value_body() writes (codec.h). Any thread.
#pragma once

#include <functional>
#include <string>

#include "base/bytes.h"
#include "rdb/format.h"

namespace cobnut {
class StreamValue;
}

namespace cobnut::rdb {

inline bool is_extended_stream(Bytes body) {
  return body.starts_with(static_cast<char>(ValueType::kStreamListpacks5));
}

// The body for servers since Redis 7.0. The stream is in memory once more while it is made.
std::string stream_fallback(Bytes body);

// Loads the entries and counters of any stream's body. `groups` is the unread rest of the body.
void visit_stream_entries(Bytes body,
                          const std::function<void(const StreamValue&, Bytes groups)>& visit);

}  // namespace cobnut::rdb
