// Takes the deadlines of members out of a value, for servers that have no place for them in its
// form. Any thread.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "base/bytes.h"
#include "rdb/format.h"

namespace cobnut::rdb {

struct WithoutDeadlines {
  std::string body;                                         // the value, in a form of Redis 7.0
  std::map<int64_t, std::vector<std::string>> by_deadline;  // Unix ms, and its members
};

// `body`: as append_value_body() writes it (codec.h). Bytes after it are passed over.
bool has_deadlines(Bytes body);
// REQUIRES: has_deadlines(). Takes as much memory as the value.
WithoutDeadlines without_deadlines(Bytes body);

}  // namespace cobnut::rdb
