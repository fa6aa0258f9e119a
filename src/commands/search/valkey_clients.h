// Replies in the form of valkey-search, for the libraries that cannot use those of Redis. A library
// is known by the name that it gives with CLIENT SETINFO. Scripts always get Redis's form.
// Owner: the task.
#pragma once

#include <string>

#include "search_service/search_task.h"

namespace cobnut {

// Fails the task with Redis's `error`. Valkey's libraries also get the words of valkey-search.
void fail_without_index(search_service::SearchTask& task, Bytes name, std::string error);

bool is_glide(const Client& client);

// valkey-search replies with arrays in RESP3 too, and valkey-glide can convert nothing else.
template <search_service::SearchTask::Body kBody>
void with_arrays_for_glide(search_service::SearchTask& task, Args args, Reply& reply) {
  if (task.ok() && is_glide(task.client)) reply.set_resp(2);  // the task has a Reply of its own
  kBody(task, args, reply);
}

}  // namespace cobnut
