// What the console shows of one map or one search index. A user sees only what MAP.GET or FT.INFO
// would tell that user. Owner: the thread of the HTTP port.
#pragma once

#include "acl/user.h"
#include "http/json.h"
#include "http/sampler.h"
#include "server_state/server.h"

namespace cobnut::http {

// `name` is spelled as in now.json. The result is null if the last sample has no such name.
// REQUIRES: the thread may read the options.
Json map_details_json(Server& server, const Sampler& sampler, const acl::User& user, Bytes name);
Json index_details_json(Server& server, const Sampler& sampler, const acl::User& user, Bytes name);

// Each setting that is not a default, as far as the user may see it. It has no secret.
Json settings_json(Server& server, const acl::User& user);

// The archive's spans and flushes. Only a user who may run CONFIG GET sees its URL.
Json archive_json(Server& server, const acl::User& user);

}  // namespace cobnut::http
