#include "commands/search/valkey_clients.h"

#include <utility>

#include "commands/search/search_support.h"
#include "search/schema/arg_reader.h"

namespace cobnut {

void fail_without_index(search_service::SearchTask& task, Bytes name, std::string error) {
  if (task.ok() && has_valkey_library(task.client)) {
    if (error == err::kNoIndexToDrop) error = err::kNoIndex;  // mem0 looks for this spelling
    error += ". Index with name '" + search::shown(name) + "' not found in database 0";
  }
  task.fail(std::move(error));
}

}  // namespace cobnut
