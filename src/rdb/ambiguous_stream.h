// Serialized streams with an ambiguous entry (listpack/backlen.h). No payload of such a stream
// suits every server. A body is the value type and the value, as this server writes them. Any
// thread may call these functions.
#pragma once

#include <functional>
#include <span>
#include <string>

#include "base/bytes.h"

namespace cobnut::rdb {

// Takes O(1) for another type, and passes over short blocks without reading them.
bool is_ambiguous_stream(Bytes body);

// Returns the payload of DUMP for the server that has given this reply to INFO server.
// REQUIRES: is_ambiguous_stream(payload).
std::string payload_for_server(Bytes payload, Bytes info);

// Rebuilds the stream in a way that every server takes. `restore` gets the body without its
// entries, which still has the groups and producers. `run` then gets XADD for each entry, and
// XSETID. The stream is in memory once more meanwhile.
//
// Returns false, and calls neither, if these commands would be refused. Only a forged payload makes
// such a stream. REQUIRES: is_ambiguous_stream(body).
bool rebuild_stream(Bytes key, Bytes body, const std::function<void(Bytes body)>& restore,
                    const std::function<void(std::span<const Bytes> argv)>& run);

}  // namespace cobnut::rdb
