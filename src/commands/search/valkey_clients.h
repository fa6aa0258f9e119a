// Replies in the form of valkey-search, for the libraries that cannot use those of Redis.
// Owner: the task.
#pragma once

#include <string>

#include "commands/client_library.h"
#include "search_service/search_task.h"

namespace cobnut {

// Fails the task with Redis's `error`. Valkey's libraries also get the words of valkey-search.
void fail_without_index(search_service::SearchTask& task, Bytes name, std::string error);

// valkey-search replies with arrays in RESP3 too, and valkey-glide can convert nothing else.
template <search_service::SearchTask::Body kBody>
void with_arrays_for_glide(search_service::SearchTask& task, Args args, Reply& reply) {
  if (task.ok() && is_glide(task.client)) reply.set_resp(2);  // the task has a Reply of its own
  kBody(task, args, reply);
}

}  // namespace cobnut
