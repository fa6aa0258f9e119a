// The names of keys in the console's JSON and in its links. Any thread, no state.
#pragma once

#include <cstddef>
#include <string>

#include "base/bytes.h"
#include "http/json.h"

namespace cobnut::http {

// A key may have 512 MB, so scans copy only its beginning. A longer name than this has no link.
constexpr size_t kLinkedNameBytesMax = 1024;
inline Bytes truncate_name(Bytes key) { return key.substr(0, kLinkedNameBytesMax + 1); }
inline bool is_truncated_name(Bytes name) { return name.size() > kLinkedNameBytesMax; }

// A URL's parameters hold only UTF-8. So in a link, `%` and all but printable ASCII become `%xx`.
// percent_decoded() gives the key again.
std::string link_of_key(Bytes key);

// An object with `name`, `db` and these members. It has `link` unless the name can serve as that.
Json named_key_json(Bytes name, bool is_truncated, int db, Json::Members members);

}  // namespace cobnut::http
