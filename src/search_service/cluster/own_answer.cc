#include "search_service/cluster/own_answer.h"

#include <algorithm>

#include "base/clock.h"
#include "base/stable_hash.h"
#include "search_service/cluster/mirrors.h"
#include "search_service/cluster/move_check.h"
#include "search_service/cluster/slot_claims.h"
#include "search_service/coordinator.h"
#include "search_service/covered_stores.h"
#include "search_service/index_view.h"
#include "search_service/profiling.h"
#include "server_state/cluster.h"
#include "server_state/cluster_errors.h"
#include "server_state/lacked_maps.h"

namespace cobnut::search_service {
namespace {

bool has_fields_of(const NodeRequest& request, const search::Definition& definition) {
  using enum search::FieldType;
  const auto is = [&](search::FieldNumber field, search::FieldType type) {
    return field < definition.fields.size() && definition.fields[field].type == type;
  };
  if (request.kind == NodeRequest::Kind::kListTags) return is(request.tag_field, kTag);
  return std::ranges::all_of(request.selection.filters, [&](const search::FieldFilter& filter) {
    return is(filter.field, kNumeric) || is(filter.field, kGeo);
  });
}

// nullptr: the task has failed.
IndexPointer asked_index(SearchTask& task, const IndexSet& index_set, const NodeRequest& request) {
  if (const IndexSet::Named* const named = index_set.find(request.index)) {
    const bool needs_no_more = named->previous != nullptr && named->index->is_backfilling() &&
                               request.field_count <= named->previous->definition().fields.size();
    IndexPointer index = needs_no_more ? named->previous : named->index;
    if (has_fields_of(request, index->definition())) return index;
  }
  task.fail("ERR a master lacks the index or one of its fields: see its log");
  return nullptr;
}

// Equal digests mean equal synonyms, so no message has to carry them. Returns nothing if the
// request has this node's synonyms already.
std::optional<NodeRequest> with_own_synonyms(const NodeRequest& request,
                                             const IndexSet& index_set) {
  const IndexSet::Named* const named = request.is_query() ? index_set.find(request.index) : nullptr;
  if (named == nullptr || named->synonyms == request.selection.options.synonyms)
    return std::nullopt;
  NodeRequest completed = request;
  completed.selection.options.synonyms = named->synonyms;
  completed.selection.parsed = nullptr;
  return completed;
}

void compare_entries(SearchTask& task, const NodeRequest& request, NodeAnswer& answer) {
  EntriesByHash entries = own_entries(task.server);
  for (const auto& [hash, entry] : entries) answer.hashes.push_back(hash);
  for (const uint64_t hash : request.hashes) {
    if (task.step()) entries.erase(hash);
  }
  for (auto& [hash, entry] : entries) answer.entries.push_back(std::move(entry));
  // If the indexes have outlived a pull after the span, some master was not flushed. They must stay
  // when that master leaves.
  const std::optional<int64_t> flushed_ms = task.indexes.flush_mark.flushed_ms(answer.digest);
  if (flushed_ms && task.indexes.pulled_ms.load() <= *flushed_ms + FlushMark::kSpanMs)
    answer.tags = {std::to_string(monotonic_clock_ms() - *flushed_ms)};
}

// The coordinator compares the mirrors (X12), so only maps that are merely followed count here.
void refuse_lacked_maps(SearchTask& task, const search::Definition& definition) {
  std::string error = lacked_map_error(task.server, [&](const FollowedMap& map) {
    const Bytes keys = prefix_of_map(map.name);
    return !map.is_mirrored && std::ranges::any_of(definition.prefixes, [&](Bytes prefix) {
      return prefix.starts_with(keys) || keys.starts_with(prefix);
    });
  });
  if (!error.empty()) task.fail(std::move(error));
}

void aggregate_part(SearchTask& task, const NodeRequest& request, const IndexPointer& index,
                    const search::Slots& slots, NodeAnswer& answer) {
  size_t owned = 0;
  for (const SlotRange& range : answer.slots) owned += range.last - range.first + 1;
  if (owned < slots.count()) return;  // it imports the others
  search::Recipe recipe = request.recipe;
  recipe.defaults = request.selection.options;
  const auto aggregate = task.check(search::parse_recipe(std::move(recipe), index->definition()));
  if (!aggregate) return;
  search::aggregation::PipelineRun run(aggregate->plan->pipeline, index->definition(), task,
                                       aggregate->recipe.table_bytes_max, task.profiler);
  const auto add = [&](search::ResultRows rows) { run.add(std::move(rows)); };
  IndexView(task, index).stream(aggregate->plan->selection, &slots, add);
  answer.part = run.finish_part();
}

void carry_out(SearchTask& task, const NodeRequest& request, const IndexPointer& index,
               const search::Slots& slots, NodeAnswer& answer) {
  switch (request.kind) {
    case NodeRequest::Kind::kFind:
      answer.rows = IndexView(task, index).find(request.selection, &slots, RowAccess::kReturn);
      break;
    case NodeRequest::Kind::kPeek:
      answer.rows = IndexView(task, index).find(request.selection, &slots, RowAccess::kPeek);
      break;
    case NodeRequest::Kind::kRetest:
      answer.rows = IndexView(task, index).find(request.selection, &slots, RowAccess::kRetest);
      break;
    case NodeRequest::Kind::kAggregate:
      aggregate_part(task, request, index, slots, answer);
      break;
    case NodeRequest::Kind::kNoteUses:
      if (request.selection.in_keys) touch_keys(task, *request.selection.in_keys);
      break;
    case NodeRequest::Kind::kListTags:
      answer.tags = IndexView(task, index).tag_values(request.tag_field, &slots);
      break;
    case NodeRequest::Kind::kReport: {
      Coordinator::Report report = Coordinator(task).report(index);
      answer.stats = report.stats;
      answer.state = std::move(report.state);
      break;
    }
    case NodeRequest::Kind::kRemoveDocuments:
      Coordinator(task).remove_documents(index->definition());
      break;
    case NodeRequest::Kind::kAllowSynonyms:
      break;
    case NodeRequest::Kind::kCompare:
      compare_entries(task, request, answer);
      break;
    case NodeRequest::Kind::kMerge:
    case NodeRequest::Kind::kMergeChange:
      if (!merge_entries(task, request)) answer.slots.clear();
  }
}

}  // namespace

// The slots are noted before the snapshot is taken, so that has all keys that came with them.
NodeAnswer own_answer(SearchTask& task, const NodeRequest& request) {
  ClusterState& state = task.server.cluster;
  pause_moves(state.key_moves, request);
  const std::shared_ptr<const IndexSet> index_set = task.indexes.index_set();
  NodeAnswer answer{.digest = index_set->digest};
  if (request.is_about_index() && request.digest != answer.digest) return answer;
  const IndexPointer index =
      request.is_about_index() ? asked_index(task, *index_set, request) : nullptr;
  // MIGRATE can empty many slots during a backfill. So a query waits for that first.
  if (task.ok() && task.may_yield() && index != nullptr && request.is_query() &&
      index->is_backfilling()) {
    const IndexView waited(task, index);
  }
  QueryGate gate(task);  // The same holds while a mirror is not whole.
  std::vector<StorePointer> stores;
  if (task.ok() && index != nullptr && request.is_query()) {
    refuse_lacked_maps(task, index->definition());
    stores = covered_stores(task.server, index->definition());
    gate.pass(stores, QueryGate::NewSlots::kIgnored);  // IndexView waits for those that it counts.
    add_mirrors(stores, answer);
  }
  gate.rely_on_snapshot();
  if (!task.admit()) return answer;

  SlotClaims claims(task, stores);
  const search::Slots& slots =
      claims.claim(request, index != nullptr ? &index->definition() : nullptr, answer);
  const std::optional<NodeRequest> completed = with_own_synonyms(request, *index_set);
  carry_out(task, completed ? *completed : request, index, slots, answer);
  if (claims.has_lost_keys()) answer.slots.clear();
  add_quiet_time(state.key_moves, request, answer);
  if (task.may_yield() && state.is_down.load()) task.fail(std::string(err::kClusterDown));
  return answer;
}

ProfiledAnswer profiled_answer(SearchTask& task, const NodeRequest& request) {
  Profiling profiling(task);
  NodeAnswer answer = own_answer(task, request);
  return {profiling.finish(), std::move(answer)};
}

// ---- the catalog

uint64_t hash_of(const EncodedEntry& entry) {
  return murmur64(entry.second, murmur64(entry.first, 0));
}

EntriesByHash own_entries(Server& server) {
  EntriesByHash entries;
  for (const IndexCatalog catalog(server); const auto& [name, entry] : catalog.entries()) {
    EncodedEntry encoded{name, entry.encode()};
    const uint64_t hash = hash_of(encoded);
    entries.emplace(hash, std::move(encoded));
  }
  return entries;
}

// A query merges too, and its admission does not know that it writes.
bool merge_entries(SearchTask& task, const NodeRequest& merge) {
  Server& server = task.server;
  bool may_write = false;
  task.with_lock(server.shards.all(), [&](Effects* effects) {
    may_write =
        !server.replication.is_replica.load() && !server.pauses_writes(monotonic_clock_ms());
    if (!may_write) return;
    IndexCatalog& catalog = task.indexes.catalog(effects);
    for (const auto& [name, text] : merge.entries) {
      std::optional<CatalogEntry> entry = CatalogEntry::decode(text);
      // A full catalog leaves the entry out. An error would stop the drop that makes room.
      if (entry && (entry->is_tombstone() || entry->argv[0] == name))
        static_cast<void>(catalog.merge(name, std::move(*entry)));
    }
    const bool is_change = merge.kind == NodeRequest::Kind::kMergeChange;
    is_change ? task.indexes.follow_command() : task.indexes.follow();
  });
  return may_write;
}

}  // namespace cobnut::search_service
