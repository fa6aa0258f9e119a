// The coordinator of a command in a cluster. The node that got it asks all masters, and merges
// their answers. It asks again while slots move or catalogs differ, and in the end fails with
// TRYAGAIN.
//
// A change of the catalog is acknowledged when all owners of slots have it. Other nodes may be
// behind, and so may an owner after a start, a failover or a migration. These pull the catalog
// before they look up a name. Beside that, each request compares digests.
#include <algorithm>
#include <iterator>

#include "base/backoff.h"
#include "base/clock.h"
#include "base/numbers.h"
#include "search/explain/profiler.h"
#include "search/run/prepared_query.h"
#include "search_service/cluster/masters.h"
#include "search_service/cluster/mirrors.h"
#include "search_service/cluster/move_check.h"
#include "search_service/cluster/own_answer.h"
#include "search_service/cluster/slot_claims.h"
#include "search_service/coordinator.h"
#include "server_state/cluster.h"

namespace cobnut::search_service {
namespace {

constexpr char kCatalogsDiffer[] = "the nodes do not have the same indexes yet";
constexpr char kDropped[] = "TRYAGAIN the index was dropped or changed meanwhile";

class ClusterCoordinator final : public Coordinator {
 public:
  using Coordinator::Coordinator;

  void pull_catalog() override;
  bool may_be_behind() const override;
  void push_catalog() override {
    retry([&] { return level_catalogs(NodeRequest::Kind::kMergeChange); });
  }
  search::ResultRows find(const IndexPointer& index, const search::Selection& selection,
                          RowAccess access) override;
  void feed(const IndexPointer& index, const search::AggregateRequest& aggregate,
            search::aggregation::PipelineRun& run) override;
  void note_uses(const std::vector<std::string>& keys) override;
  std::vector<std::string> tag_values(const IndexPointer& index,
                                      search::FieldNumber field) override;
  Report report(const IndexPointer& index) override;
  void remove_documents(const search::Definition& definition) override;

 private:
  using Answers = Masters::Answers;

  void retry(const std::function<Status()>& attempt);
  Result<Answers> ask_whole(NodeRequest& request);
  Answers ask_about(const IndexPointer& index, NodeRequest request);
  Status level_catalogs(NodeRequest::Kind merge_kind);
  bool merge_parts(const IndexPointer& index, const search::AggregateRequest& aggregate,
                   search::aggregation::PipelineRun& run);

  Masters masters_{task_};
  MoveCheck moves_;
  bool tells_uses_ = true;
};

// The pauses double, and take about two seconds together.
void ClusterCoordinator::retry(const std::function<Status()>& attempt) {
  constexpr int kAttemptsMax = 24;
  constexpr Backoff kPauseMs(1, 128);
  const size_t bytes_before = task_.bytes();
  for (int attempts = 1; task_.ok(); attempts++) {
    const Status outcome = attempt();
    if (outcome.ok()) return;
    if (attempts == kAttemptsMax || !task_.may_yield())
      return task_.fail("TRYAGAIN " + outcome.error());
    task_.give_back(task_.bytes() - bytes_before);
    Signal never;
    task_.await(WaitKind::kIndex, never, monotonic_clock_ms() + kPauseMs.after(attempts - 1));
  }
}

Result<Masters::Answers> ClusterCoordinator::ask_whole(NodeRequest& request) {
  moves_.begin_attempt(request);
  Result<Answers> answers = masters_.ask(request);
  if (!answers.ok()) return answers;
  const auto differs = [&](const NodeAnswer& answer) { return answer.digest != request.digest; };
  if (request.is_about_index() && std::ranges::any_of(*answers, differs)) {
    const Status leveled = level_catalogs(NodeRequest::Kind::kMerge);
    return Error{leveled.ok() ? kCatalogsDiffer : leveled.error()};
  }
  if (request.is_query()) masters_.check_mirrors(*answers);
  const Status covered = masters_.check_coverage(*answers);
  if (!covered.ok() && request.is_query()) settle_claims(*answers, request);
  // A transaction holds all shards of the only master, so no key moves meanwhile.
  if (task_.may_yield()) RETURN_IF_ERROR(moves_.check(request, *answers));
  RETURN_IF_ERROR(covered);
  return answers;
}

// ---- the catalog

void ClusterCoordinator::pull_catalog() {
  const std::shared_ptr<const ClusterView> view = task_.server.cluster.cluster->view();
  const int64_t began_ms = monotonic_clock_ms();
  retry([&] { return level_catalogs(NodeRequest::Kind::kMerge); });
  if (task_.ok()) task_.indexes.pulled_ms.store(began_ms);
  const bool stays_level = task_.ok() && !view->myself().slots.empty();
  task_.indexes.pulled_epoch.store(stays_level ? view->current_epoch : UINT64_MAX);
}

// After a flush here, the flushes of the other masters may yet drop the indexes.
bool ClusterCoordinator::may_be_behind() const {
  const Indexes& indexes = task_.indexes;
  const std::optional<int64_t> flushed_ms =
      indexes.flush_mark.flushed_ms(indexes.index_set()->digest);
  if (flushed_ms && indexes.pulled_ms.load() <= *flushed_ms + FlushMark::kSpanMs) return true;
  const std::shared_ptr<const ClusterView> view = task_.server.cluster.cluster->view();
  return view->myself().slots.empty() || task_.indexes.pulled_epoch.load() != view->current_epoch;
}

// A mark was made beside other masters, so it says nothing if they have left since.
bool were_all_flushed(const Masters::Answers& answers) {
  int64_t youngest_ms = INT64_MAX, oldest_ms = 0;
  for (const NodeAnswer& answer : answers) {
    const int64_t age_ms = answer.tags.empty() ? -1 : parse_int(answer.tags[0]).value_or(-1);
    if (age_ms < 0 || answer.digest != answers[0].digest) return false;
    youngest_ms = std::min(youngest_ms, age_ms);
    oldest_ms = std::max(oldest_ms, age_ms);
  }
  return answers.size() > 1 && oldest_ms - youngest_ms <= FlushMark::kSpanMs;
}

// Every node makes the same tombstones, and any later change of an index outranks them (X15).
void add_tombstones(const std::vector<uint64_t>& flushed, EntriesByHash& all) {
  for (const uint64_t hash : flushed) {
    const auto found = all.find(hash);
    const auto entry =
        found != all.end() ? CatalogEntry::decode(found->second.second) : std::nullopt;
    if (!entry || entry->is_tombstone()) continue;
    EncodedEntry tombstone{found->second.first, CatalogEntry{entry->version + 1}.encode()};
    const uint64_t own_hash = hash_of(tombstone);
    all.emplace(own_hash, std::move(tombstone));
  }
}

// Each master gets the entries that some other node has. A replica has to wait for its master's.
Status ClusterCoordinator::level_catalogs(NodeRequest::Kind merge_kind) {
  const EntriesByHash own = own_entries(task_.server);
  NodeRequest compare{.kind = NodeRequest::Kind::kCompare};
  for (const auto& [hash, entry] : own) compare.hashes.push_back(hash);
  Result<Answers> answers = ask_whole(compare);
  RETURN_IF_ERROR(answers);

  EntriesByHash all = own;
  for (NodeAnswer& answer : *answers) {
    for (EncodedEntry& entry : answer.entries) std::swap(all[hash_of(entry)], entry);
  }
  if (were_all_flushed(*answers)) add_tombstones(answers->front().hashes, all);
  NodeRequest to_masters{.kind = merge_kind}, to_myself{.kind = NodeRequest::Kind::kMerge};
  for (const auto& each : all) {
    const auto has_it = [&](const NodeAnswer& answer) {
      return std::ranges::binary_search(answer.hashes, each.first);
    };
    if (!std::ranges::all_of(*answers, has_it)) to_masters.entries.push_back(each.second);
    if (!own.contains(each.first)) to_myself.entries.push_back(each.second);
  }
  if (!to_masters.entries.empty()) answers = ask_whole(to_masters);
  RETURN_IF_ERROR(answers);
  if (to_myself.entries.empty() || merge_entries(task_, to_myself)) return Ok{};
  return Error{kCatalogsDiffer};
}

// ---- indexes

bool is_dropped(IndexPointer index) {
  while (index->lifecycle() == LiveIndex::Lifecycle::kSuperseded) index = index->successor();
  return index->lifecycle() == LiveIndex::Lifecycle::kDropped;
}

// The index is looked at after the digest. So a node with that digest means the same index by this
// name: the one whose prefixes the user may read.
Masters::Answers ClusterCoordinator::ask_about(const IndexPointer& index, NodeRequest request) {
  request.index = index->definition().name;
  request.field_count = index->definition().fields.size();
  if (request.is_query()) {
    request.hashes = {kKnowsTypes};
    await_inherited_ages(task_, index->definition());
  }
  const CarriedSyncs syncs(task_.server, index->definition());
  Result<Answers> answers = Answers();
  retry([&]() -> Status {
    if (request.is_query()) syncs.add_to(request);
    request.digest = task_.indexes.index_set()->digest;
    if (is_dropped(index)) task_.fail(kDropped);
    answers = ask_whole(request);
    return answers.ok() ? Status(Ok{}) : Error{answers.error()};
  });
  if (!task_.admit()) return {};
  if (request.is_query()) syncs.note_delivered();
  return std::move(*answers);
}

search::ResultRows ClusterCoordinator::find(const IndexPointer& index,
                                            const search::Selection& selection, RowAccess access) {
  NodeRequest request{.kind = NodeRequest::Kind::kFind, .selection = selection};
  if (access == RowAccess::kPeek) request.kind = NodeRequest::Kind::kPeek;
  if (access == RowAccess::kRetest) request.kind = NodeRequest::Kind::kRetest;
  request.selection.is_part = true;
  std::vector<search::ResultRows> parts;
  for (NodeAnswer& answer : ask_about(index, std::move(request)))
    parts.push_back(std::move(answer.rows));
  const search::StageTimer timer(task_.profiler, search::stages::kMerger);
  search::ResultRows merged = search::merge_rows(selection, std::move(parts), task_);
  timer.count(merged.rows.size());
  return merged;
}

void ClusterCoordinator::feed(const IndexPointer& index, const search::AggregateRequest& aggregate,
                              search::aggregation::PipelineRun& run) {
  if (!merge_parts(index, aggregate, run))
    run.add(find(index, aggregate.plan->selection, RowAccess::kPeek));
}

// Each master runs the first steps over its own keys. False: this node needs the rows themselves.
bool ClusterCoordinator::merge_parts(const IndexPointer& index,
                                     const search::AggregateRequest& aggregate,
                                     search::aggregation::PipelineRun& run) {
  const search::Selection& selection = aggregate.plan->selection;
  if (selection.limit != search::Selection::kAll) return false;
  const auto query = task_.check(search::prepare_query(selection, index->definition(), task_));
  if (!query || query->knn) return false;
  const size_t bytes_before = task_.bytes();
  NodeRequest request{.kind = NodeRequest::Kind::kAggregate, .recipe = aggregate.recipe};
  request.selection.options = aggregate.recipe.defaults;
  Answers answers = ask_about(index, std::move(request));
  const auto lacks_part = [](const NodeAnswer& answer) { return !answer.part; };
  if (answers.empty() || std::ranges::any_of(answers, lacks_part)) {
    task_.give_back(task_.bytes() - bytes_before);
    return false;
  }
  run.add({0, {}, {}, query->distance_names});
  for (NodeAnswer& answer : answers) run.merge(std::move(*answer.part));
  return true;
}

// A master that is unreachable misses the uses, and the client still gets its rows.
void ClusterCoordinator::note_uses(const std::vector<std::string>& keys) {
  Coordinator::note_uses(keys);
  if (!tells_uses_) return;
  NodeRequest request{.kind = NodeRequest::Kind::kNoteUses};
  request.selection.in_keys = keys;
  tells_uses_ = masters_.tell(request);
}

std::vector<std::string> ClusterCoordinator::tag_values(const IndexPointer& index,
                                                        search::FieldNumber field) {
  const auto is_less = [&](Bytes a, Bytes b) {
    task_.step(2);
    return a < b;
  };
  std::vector<std::string> all;
  for (NodeAnswer& answer :
       ask_about(index, {.kind = NodeRequest::Kind::kListTags, .tag_field = field})) {
    std::vector<std::string> before = std::exchange(all, {});
    all.reserve(before.size() + answer.tags.size());
    std::set_union(std::move_iterator(before.begin()), std::move_iterator(before.end()),
                   std::move_iterator(answer.tags.begin()), std::move_iterator(answer.tags.end()),
                   std::back_inserter(all), is_less);
  }
  return all;
}

void add_stats(search::IndexStats& sum, const search::IndexStats& part) {
  using Stats = search::IndexStats;
  for (const auto count :
       {&Stats::documents, &Stats::last_serial, &Stats::terms, &Stats::records, &Stats::segments,
        &Stats::tail_vectors, &Stats::bytes, &Stats::dead_bytes, &Stats::term_bytes,
        &Stats::column_bytes, &Stats::document_bytes, &Stats::key_bytes, &Stats::vector_bytes})
    sum.*count += part.*count;
}

// Every master counts each query as a use.
void add_state(search::IndexState& sum, const search::IndexState& part) {
  using State = search::IndexState;
  for (const auto count :
       {&State::cursors, &State::cursors_max, &State::all_cursors, &State::failures})
    sum.*count += part.*count;
  sum.backfilling |= part.backfilling;
  sum.backfill_progress = std::min(sum.backfill_progress, part.backfill_progress);
  sum.out_of_memory |= part.out_of_memory;
  sum.indexing_ms += part.indexing_ms;
  sum.uses = std::max(sum.uses, part.uses);
  for (size_t i = 0; i < sum.dialects_used.size(); i++)
    sum.dialects_used[i] |= part.dialects_used[i];
  if (part.last_error.empty()) return;
  sum.last_error = part.last_error;
  sum.last_error_key = part.last_error_key;
}

Coordinator::Report ClusterCoordinator::report(const IndexPointer& index) {
  Report sum;
  for (const NodeAnswer& answer : ask_about(index, {.kind = NodeRequest::Kind::kReport})) {
    add_stats(sum.stats, answer.stats);
    add_state(sum.state, answer.state);
  }
  return sum;
}

void ClusterCoordinator::remove_documents(const search::Definition& definition) {
  const IndexPointer index = index_for(task_.indexes, definition.name);
  if (index == nullptr || !is_defined_as(*index, definition)) return task_.fail(kDropped);
  ask_about(index, {.kind = NodeRequest::Kind::kRemoveDocuments});
}

}  // namespace

std::unique_ptr<Coordinator> make_coordinator(SearchTask& task) {
  if (!task.server.cluster.shows_slots() || task.client.replays)
    return std::make_unique<Coordinator>(task);
  return std::make_unique<ClusterCoordinator>(task);
}

}  // namespace cobnut::search_service
