// This node's answer to a request, whether it comes from another node or from this one.
//
// An answer has the keys of the slots that the node owns, and names these slots. It also has the
// keys that MIGRATE has brought so far. If a slot with keys leaves meanwhile, it names no slot.
// Owner: the task. Any error fails the task.
#pragma once

#include <cstdint>
#include <map>

#include "search_service/cluster/messages.h"

namespace cobnut {
struct Server;
}

namespace cobnut::search_service {

class SearchTask;

NodeAnswer own_answer(SearchTask& task, const NodeRequest& request);
ProfiledAnswer profiled_answer(SearchTask& task, const NodeRequest& request);

using EntriesByHash = std::map<uint64_t, EncodedEntry>;
EntriesByHash own_entries(Server& server);
uint64_t hash_of(const EncodedEntry& entry);  // the same on all nodes

// Takes the entries of a merge that are newer than its own. False: it may not write now.
bool merge_entries(SearchTask& task, const NodeRequest& merge);

}  // namespace cobnut::search_service
