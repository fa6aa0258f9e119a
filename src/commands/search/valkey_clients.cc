#include "commands/search/valkey_clients.h"

#include <utility>

#include "base/text.h"
#include "clients/clients.h"
#include "commands/search/search_support.h"
#include "search/schema/arg_reader.h"

namespace cobnut {
namespace {

// Only the client's own commands change the name, so reading it here needs no mutex (I6).
bool library_begins_with(const Client& client, Bytes prefix) {
  if (client.in_script || client.info == nullptr || client.info->library == nullptr) return false;
  return equal_ignore_case(Bytes(client.info->library->name).substr(0, prefix.size()), prefix);
}

bool has_valkey_library(const Client& client) {
  return is_glide(client) || library_begins_with(client, "valkey") ||
         library_begins_with(client, "iovalkey");
}

}  // namespace

void fail_without_index(search_service::SearchTask& task, Bytes name, std::string error) {
  if (task.ok() && has_valkey_library(task.client)) {
    if (error == err::kNoIndexToDrop) error = err::kNoIndex;  // mem0 looks for this spelling
    error += ". Index with name '" + search::shown(name) + "' not found in database 0";
  }
  task.fail(std::move(error));
}

bool is_glide(const Client& client) { return library_begins_with(client, "glide"); }

}  // namespace cobnut
