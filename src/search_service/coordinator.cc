#include "search_service/coordinator.h"

#include <algorithm>
#include <cctype>

#include "executor/remove_key.h"

namespace cobnut::search_service {
namespace {

// A bare word searches every TEXT field. A query may spell a name with backslashes, except for its
// first run of letters and digits.
bool may_mean(std::span<const Bytes> query, const search::Field& field) {
  const auto is_plain = [](char c) { return std::isalnum(static_cast<unsigned char>(c)) != 0; };
  const Bytes head = Bytes(field.name).substr(0, 16);
  const Bytes stem(head.begin(), std::ranges::find_if_not(head, is_plain));
  const auto names_it = [&](Bytes arg) {
    for (size_t at = arg.find(stem); at != Bytes::npos; at = arg.find(stem, at + 1)) {
      if (at == 0 || !is_plain(arg[at - 1])) return true;
    }
    return false;
  };
  return field.type == search::FieldType::kText || std::ranges::any_of(query, names_it);
}

bool is_mirrored(const Server& server, const Key& key) {
  const Store* const store = server.maps.store_of_key(0, key.bytes);
  return store != nullptr && store->mirror != nullptr;
}

// A count walks over all keys in slices, and checks the fields of the covered ones. It builds no
// segment, so it is faster than the backfill and also works at maxmemory.
ShardCounts::Count count_documents_of_shard(SearchTask& task, const LiveIndex& index,
                                            size_t shard) {
  ShardCounts::Count count{.batch = index.queue.appended()};
  KeyScan::Plan plan = covered_keys(index.definition());
  plan.only_shard = shard;
  plan.needs_value = [](const Entry&) { return false; };
  task.for_each_key(std::move(plan), [&](const ScannedKey& at) {
    if (at.entry.is_cold() ||
        index.backfilled(stored_key(at)).kind == search::Document::Kind::kIndexed)
      count.documents++;
    return KeyScan::Next::kKey;
  });
  return count;
}

// Returns the number of documents that the index will have. It reads no cold value, so each covered
// key in the tier counts. Returns nothing if the backfill has ended, or if the task has failed.
std::optional<uint64_t> count_during_backfill(SearchTask& task, LiveIndex& index) {
  uint64_t documents = 0;
  for (size_t shard = 0; shard < task.server.shards.size(); shard++) {
    if (!index.is_incomplete()) return std::nullopt;
    std::optional<ShardCounts::Count> count = index.shard_counts.find(shard);
    if (!count || index.has_changed_after(count->batch, shard)) {
      count = count_documents_of_shard(task, index, shard);
      if (!task.ok()) return std::nullopt;
      index.shard_counts.remember(shard, *count);
    }
    documents += count->documents;
  }
  return documents;
}

}  // namespace

bool is_defined_as(const LiveIndex& index, search::Definition definition) {
  definition.tables = index.definition().tables;
  return definition == index.definition();
}

IndexPointer index_for(const Indexes& indexes, Bytes name, std::span<const Bytes> query) {
  const std::optional<IndexSet::Named> named = indexes.find(name);
  if (!named) return nullptr;
  if (query.empty() || named->previous == nullptr || !named->index->is_backfilling())
    return named->index;
  const auto added = std::span(named->index->definition().fields)
                         .subspan(named->previous->definition().fields.size());
  const auto is_meant = [&](const search::Field& field) { return may_mean(query, field); };
  return std::ranges::any_of(added, is_meant) ? named->index : named->previous;
}

search::ResultRows Coordinator::find(const IndexPointer& index, const search::Selection& selection,
                                     RowAccess access) {
  return IndexView(task_, index).find(selection, nullptr, access);
}

void Coordinator::feed(const IndexPointer& index, const search::AggregateRequest& request,
                       search::aggregation::PipelineRun& run) {
  const auto add = [&](search::ResultRows rows) { run.add(std::move(rows)); };
  IndexView(task_, index).stream(request.plan->selection, nullptr, add);
}

std::vector<std::string> Coordinator::tag_values(const IndexPointer& index,
                                                 search::FieldNumber field) {
  return IndexView(task_, index).tag_values(field, nullptr);
}

// The state comes first. If it says that the backfill has ended, the counts have all its keys.
Coordinator::Report Coordinator::report(const IndexPointer& index) {
  search::IndexState state = index->state();
  task_.depend_on(index->is_incomplete() ? index : nullptr);
  const std::optional<uint64_t> documents = count_during_backfill(task_, *index);
  task_.depend_on(nullptr);
  catch_up(task_, *index);
  search::IndexStats stats = index->index.stats();
  stats.documents = documents.value_or(stats.documents);
  stats.last_serial = std::max(stats.last_serial, stats.documents);
  state.out_of_memory = state.backfilling && task_.indexes.workers.is_out_of_memory();
  state.cursors = task_.indexes.cursors.count_of(index->definition().name);
  state.cursors_max = Cursors::kPerIndexMax;
  state.all_cursors = task_.indexes.cursors.count();
  return {stats, std::move(state)};
}

// It tests the keys themselves, so it needs no finished backfill and works at maxmemory.
void Coordinator::remove_documents(const search::Definition& definition) {
  Server& server = task_.server;
  const IndexPointer index = index_for(task_.indexes, definition.name);
  const bool is_live = index != nullptr && is_defined_as(*index, definition);
  const auto extractor =
      task_.check(search::Extractor::make(is_live ? index->definition() : definition));
  const bool lacks_keys = index != nullptr && index->lacks_keys();
  if (lacks_keys) catch_up(task_, *index);
  const auto is_document = [&](const search::StoredKey& key) {
    if (server.cluster.shows_slots() &&
        server.cluster.slots.state(slot_of(key.key.position)) == SlotState::kElsewhere)
      return false;
    if (!task_.client.replays && is_mirrored(server, key.key)) return false;
    const search::Document document = extractor->extract(key);
    if (document.kind != search::Document::Kind::kIndexed) return false;
    return !lacks_keys || index->index.contains(document.id) ||
           (index->lacks_fields() && index->backfilled(key).kind == document.kind);
  };
  task_.depend_on(index);
  task_.for_each_key(covered_keys(definition), [&](const ScannedKey& at) {
    if (is_document(stored_key(at))) remove_key(server, 0, at.key, task_.effects(), Notifies::kYes);
    return KeyScan::Next::kKey;
  });
  task_.depend_on(nullptr);
}

}  // namespace cobnut::search_service
