#include "commands/client_library.h"

#include "base/text.h"
#include "clients/clients.h"
#include "command_api/command.h"

namespace cobnut {
namespace {

// Only the client's own commands change the name, so reading it here needs no mutex (I6).
bool library_begins_with(const Client& client, Bytes prefix) {
  if (client.in_script || client.info == nullptr || client.info->names == nullptr) return false;
  return equal_ignore_case(Bytes(client.info->names->library.name).substr(0, prefix.size()),
                           prefix);
}

}  // namespace

bool is_glide(const Client& client) { return library_begins_with(client, "glide"); }

bool has_valkey_library(const Client& client) {
  return is_glide(client) || library_begins_with(client, "valkey") ||
         library_begins_with(client, "iovalkey");
}

}  // namespace cobnut
