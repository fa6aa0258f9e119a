// A client as a line of CLIENT LIST or ACL LOG, and the fields in it that filters ask for. Any
// thread. `asking` is the session whose command runs on this thread, or nullptr.
#pragma once

#include <cstdint>
#include <string>

#include "clients/session.h"

namespace cobnut {

// The fields of Redis 7.2 and the totals of Valkey 8, without a line break.
std::string client_line(Clients& clients, const ClientInfo& info, const Session* asking,
                        int64_t now_ms);

Bytes client_type(const ClientInfo& info);  // "normal", "pubsub", "replica", "master"
std::string client_flags(const ClientInfo& info, const Session* asking);
int64_t client_age_s(const ClientInfo& info, int64_t now_ms);
int64_t client_idle_s(const ClientInfo& info, int64_t now_ms);

}  // namespace cobnut
