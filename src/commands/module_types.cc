#include "commands/module_types.h"

#include <iterator>

#include "base/modules.h"
#include "command_api/arguments.h"
#include "commands/map_room.h"
#include "server_state/server.h"

namespace cobnut {

void reply_modules(Reply& reply) {
  reply.array(std::size(kBuiltInModules));
  for (const BuiltInModule& module : kBuiltInModules) {
    reply.map(4);
    reply_pair(reply, "name", module.name);
    reply_pair(reply, "ver", kModuleVersion);
    reply_pair(reply, "path", "");
    reply.bulk("args"), reply.array(0);
  }
}

bool may_store_module_value(Context& cx, const Key& key, size_t bytes) {
  const Options& options = cx.server.options.current();
  const auto exceeds = [&](const char* code, const char* option, size_t limit) {
    if (limit == 0 || bytes <= limit || cx.client.replays) return false;
    cx.reply.error_format("%s the value would take %zu bytes, but %s is %zu", code, bytes, option,
                          limit);
    return true;
  };
  if (exceeds("ERR", "proto-max-bulk-len", static_cast<size_t>(options.proto_max_bulk_len)) ||
      exceeds("OOM", "maxmemory", options.maxmemory))
    return false;
  return !cx.server.maps.any_limit() ||
         fits_map(cx, cx.keys.db(), key, cx.keys.at(key).weight_for(key, bytes));
}

}  // namespace cobnut
