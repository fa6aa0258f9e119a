#include "search_service/indexes.h"

#include <algorithm>
#include <functional>

#include "base/log.h"
#include "base/text.h"
#include "executor/eviction/demotion_round.h"
#include "executor/eviction/eviction_round.h"
#include "executor/locks/shard_guard.h"
#include "search/columns/tables.h"
#include "search/run/candidates.h"
#include "search/text/stemmer.h"
#include "search_service/covered_stores.h"
#include "search_service/install.h"
#include "search_service/synonym_record.h"
#include "server_state/cluster.h"
#include "server_state/stores.h"

namespace cobnut::search_service {
namespace {

// Returns whether another master of the cluster has slots.
bool shares_slots(const Server& server) {
  if (!server.cluster.shows_slots()) return false;
  const std::shared_ptr<const ClusterView> view = server.cluster.cluster->view();
  return view->size > (view->myself().slots.empty() ? 0 : 1);
}

constexpr size_t kWarningBytesMax = 2000;  // No further warning is added to so long a text.

bool is_pending(const std::future<void>& work) {
  return work.valid() && work.wait_for(std::chrono::seconds(0)) != std::future_status::ready;
}

size_t search_threads(const Server& server) {
  const auto asked = static_cast<size_t>(server.options.current().search_threads);
  return asked > 0 ? asked : std::max<size_t>(server.counters.size() / 2, 1);
}

// The definition stays as it is, so replicas and later builds that have the stemmer use it.
void warn_of_missing_stemmer(const search::Definition& definition) {
  const auto has_stems = [](const search::Field& field) {
    return field.type == search::FieldType::kText && !field.no_stem;
  };
  if (has_stemmer(definition.language) || std::ranges::none_of(definition.fields, has_stems))
    return;
  log::warning("search",
               "this server was built without libstemmer for {}, so a search for words in the "
               "index '{}' needs VERBATIM",
               name_of(definition.language), printable(definition.name, 128));
}

// The types of columns may differ.
bool only_adds_fields(const search::Definition& before, search::Definition after) {
  after.tables = before.tables;
  after.fields.resize(std::min(after.fields.size(), before.fields.size()));
  return after == before;
}

std::shared_ptr<const search::Synonyms> synonyms_in(const CatalogEntry& entry) {
  std::optional<SynonymRecord> record = SynonymRecord::decode(entry.synonyms);
  return record ? std::make_shared<const search::Synonyms>(std::move(record->synonyms)) : nullptr;
}

// A key in the queue may have any value.
std::optional<std::vector<Position>> candidates_in(const LiveIndex& index, uint16_t field,
                                                   Bytes value) {
  std::vector<Position> positions;
  index.queue.for_each_unpublished(
      [&](const search::Document& document) { positions.push_back(document.id.position); });
  // MAP.FCALL cannot yield here. After about a millisecond it walks all keys instead.
  constexpr size_t kCheckpointsMax = 49;
  search::StepBudget budget(kCheckpointsMax);
  for (const search::KeyId& id : search::equality_candidates(
           index.definition(), index.index.snapshot(), field, value, kBeforeAllExpiry, budget))
    positions.push_back(id.position);
  if (!budget.ok()) return std::nullopt;
  std::ranges::sort(positions);
  positions.erase(std::unique(positions.begin(), positions.end()), positions.end());
  return positions;
}

// The tables of the stores that are in force, with the types that their records give (X10). The
// longest prefix comes first.
std::vector<search::TypedTable> typed_tables(const Server& server) {
  std::vector<search::TypedTable> tables;
  for (const auto& [name, text] : server.replica_set_records.all(kColumnsRecordPrefix)) {
    const StorePointer store = server.stores.find(Bytes(name).substr(kColumnsRecordPrefix.size()));
    std::optional<TypedColumns> columns = decode_columns(text);
    if (store == nullptr || !store->has_typed_columns() || !columns) continue;
    const Bytes prefix = prefix_of_map(store->name);
    tables.push_back({std::string(prefix), store->source.strips_prefix ? prefix.size() : 0,
                      std::move(*columns)});
  }
  std::ranges::stable_sort(tables, std::greater(),
                           [](const search::TypedTable& table) { return table.prefix.size(); });
  return tables;
}

}  // namespace

void install(Server& server) { server.search = std::make_unique<Indexes>(server); }

const IndexSet::Named* IndexSet::find(Bytes name) const {
  auto found = by_name.find(name);
  if (found != by_name.end()) return &found->second;
  const std::string* const owner = aliases.find(name);
  return owner == nullptr ? nullptr : find(*owner);
}

Indexes::Indexes(Server& server)
    : server_(server),
      has_started_(server.lifecycle.phase() != Phase::kLoading),
      workers(server, backpressure_, search_threads(server)) {}

std::shared_ptr<const IndexSet> Indexes::index_set() const {
  const MutexLock lock(mutex_);
  if (copy_ == nullptr) copy_ = std::make_shared<const IndexSet>(current_);
  return copy_;
}

std::optional<IndexSet::Named> Indexes::find(Bytes name) const {
  const MutexLock lock(mutex_);
  const IndexSet::Named* const named = current_.find(name);
  return named == nullptr ? std::nullopt : std::optional(*named);
}

std::shared_ptr<const search::Synonyms> Indexes::synonyms_of(Bytes name) const {
  if (!has_had_synonyms_.load()) return nullptr;
  return find(name).value_or(IndexSet::Named()).synonyms;
}

// ---- changes of keys

void Indexes::on_changes(const Effects& effects) {
  private_snapshots.forget();
  if (replaces_all_keys(effects.changes())) return begin_again();
  std::map<LiveIndex*, ChangedKeys> covered;
  for (const Effects::Change& change : effects.changes()) {
    if (!concerns_indexes(change)) continue;
    prefixes_.for_each_covering(change.key.bytes,
                                [&](LiveIndex& index) { covered[&index].emplace_back(change); });
  }
  for (auto& [index, changes] : covered) index->on_changes(std::move(changes));
}

void Indexes::begin_again() {
  std::vector<Replacement> drops;
  IndexCatalog::Names names;
  for (const auto now = index_set(); const auto& [name, named] : now->by_name) {
    drops.push_back({name, named, {}});
    names.insert(name);
  }
  put_in_force(drops, 0);
  reconcile(Cause::kRecords, std::move(names));
}

void Indexes::note_flush(Flusher flusher, Effects* effects) {
  catalog_.refresh(effects);
  const bool is_of_client = flusher == Flusher::kClient;
  const bool is_partial = is_of_client && shares_slots(server_);
  if (is_partial) flush_mark.set(catalog_.digest());
  for (const auto& [name, entry] : IndexCatalog::Entries(catalog_.entries())) {
    const bool goes = is_of_client ? !is_partial : entry.version == CatalogEntry::kFromRedis;
    if (goes && !entry.is_tombstone()) catalog_.drop(name);
  }
  catalog_.missing().remove_all();
  follow();
}

// ---- changes of the catalog

IndexCatalog& Indexes::catalog(Effects* effects) {
  catalog_.refresh(effects);
  return catalog_;
}

// It looks only at these names, and at those whose entries have changed.
void Indexes::reconcile(Cause cause, IndexCatalog::Names names) {
  if (!has_started_) return;
  names.merge(catalog(nullptr).take_changed());
  if (std::vector<search::TypedTable> tables = typed_tables(server_); tables != tables_) {
    const MutexLock lock(mutex_);
    tables_ = std::move(tables);
    for (const auto& [name, named] : current_.by_name) names.insert(name);
  }
  if (names.empty()) return;
  std::vector<Replacement> replacements;
  replacements.reserve(names.size());
  for (const std::string& name : names) replacements.push_back(replacement_for(name, cause));
  put_in_force(replacements, server_.cluster.shows_slots() ? catalog_.digest() : 0);
}

Indexes::Replacement Indexes::replacement_for(const std::string& name, Cause cause) {
  IndexSet::Named before;
  if (const auto old = find(name); old && old->index->definition().name == name) before = *old;
  const auto found = catalog_.entries().find(name);
  if (found == catalog_.entries().end() || found->second.is_tombstone()) return {name, before, {}};
  const CatalogEntry& entry = found->second;
  const bool has_same_fields = before.index != nullptr && before.entry->argv == entry.argv;
  Result<IndexSet::Named> after = before;
  if (!has_same_fields) {
    Result<search::Definition> definition = entry.definition();
    after = definition ? begin(std::move(*definition), before, cause) : Error{definition.error()};
  } else if (const search::Definition& old = before.index->definition();
             old.tables != search::tables_for(old, tables_)) {
    after = begin(old, before, cause);
  }
  if (!after.ok()) {
    log::warning("search", "the index '{}' is skipped: {}", printable(name, 128),
                 printable(after.error()));
    return {name, before, {}};
  }
  after->entry = std::make_shared<const CatalogEntry>(entry);
  after->synonyms = synonyms_in(entry);
  if (!after->index->is_backfilling()) after->previous = nullptr;
  note_warnings(before, *after);
  for (const StorePointer& store : covered_stores(server_, after->index->definition()))
    store->is_indexed.store(true);
  return {name, before, *after};
}

void Indexes::note_warnings(const IndexSet::Named& before, IndexSet::Named& after) const {
  after.warnings.clear();
  for (const search::TypedTable& table : tables_) {
    const std::string map = table.prefix + "*";
    const auto logged = before.warnings.find(map);
    for (const std::string& warning :
         search::unfillable_fields(after.index->definition(), table, tables_)) {
      std::string& all = after.warnings[map];
      if (all.size() < kWarningBytesMax) all += (all.empty() ? "" : "; ") + warning;
      if (logged == before.warnings.end() || logged->second.find(warning) == std::string::npos)
        log::warning("search", "map '{}': {}", printable(map), warning);
      if (all.size() >= kWarningBytesMax) break;
    }
  }
}

Result<IndexSet::Named> Indexes::begin(search::Definition definition, const IndexSet::Named& before,
                                       Cause cause) {
  definition.tables = search::tables_for(definition, tables_);
  Result<search::Extractor> extractor = search::Extractor::make(definition);
  RETURN_IF_ERROR(extractor);
  warn_of_missing_stemmer(definition);

  IndexSet::Named named;
  const bool is_altered =
      before.index != nullptr && only_adds_fields(before.index->definition(), definition);
  if (is_altered) named.previous = before.index->is_backfilling() ? before.previous : before.index;
  if (named.previous != nullptr && named.previous->definition().tables !=
                                       search::tables_for(named.previous->definition(), tables_))
    named.previous = nullptr;  // It has read its columns as other types.
  const auto is_empty = [](const Shard* shard) { return shard->keyspace.size(0) == 0; };
  auto start = LiveIndex::Start::kBackfill;
  if (cause == Cause::kCommand && std::ranges::all_of(server_.shards, is_empty)) {
    start = LiveIndex::Start::kNoKeys;
  } else if (cause == Cause::kCommand && definition.skip_initial_scan && !is_altered) {
    start = LiveIndex::Start::kSkipKeys;
  }
  std::unique_ptr<EarlierDocuments> earlier;
  if (cause == Cause::kAlterWithoutScan && is_altered)
    earlier = std::make_unique<EarlierDocuments>(*before.index, named.previous);
  named.index = std::make_shared<LiveIndex>(server_, backpressure_, std::move(definition),
                                            std::move(*extractor), start, std::move(earlier));
  return named;
}

// Queries see all replacements at once, so an alias that moves is never missing.
void Indexes::put_in_force(std::span<const Replacement> replacements, uint64_t digest) {
  private_snapshots.forget();
  Workers::List ended, begun;
  for (const auto& [name, before, after] : replacements) {
    for (const IndexPointer& index : {before.index, before.previous}) {
      if (index != nullptr && !after.has(index)) end(*ended.emplace_back(index), after.index);
    }
    if (after.index != nullptr && after.index != before.index) begun.push_back(after.index);
  }
  if (!begun.empty()) follow_options();  // A search thread may begin the backfill at once.
  if (workers.replace(ended, begun) && !server_.loops.empty())
    server_.loops[0]->post_call([this] { workers.wake(); });
  const MutexLock lock(mutex_);
  for (const IndexPointer& index : ended) prefixes_.remove(*index);
  for (const IndexPointer& index : begun) prefixes_.add(*index);
  for (const Replacement& replacement : replacements) relist(replacement);
  current_.digest = digest;
  copy_ = nullptr;
  server_.change_listeners.set_indexer(current_.by_name.empty() ? nullptr : this);
}

void Indexes::end(LiveIndex& index, const IndexPointer& successor) {
  const bool is_altered =
      successor != nullptr && only_adds_fields(index.definition(), successor->definition());
  index.end(is_altered ? successor : nullptr);
  if (!is_altered) cursors.close_all(index.definition().name);
}

void Indexes::relist(const Replacement& replacement) {
  const auto& [name, before, after] = replacement;
  if (current_.by_name.erase(name) > 0) current_.aliases.remove(*before.entry);
  if (after.index == nullptr) return;
  if (after.synonyms != nullptr) has_had_synonyms_.store(true);
  current_.by_name.emplace(name, after);
  current_.aliases.add(*after.entry);
}

// ---- queries

bool Indexes::keeps_up_with(Bytes key) const {
  bool lags = false;
  const MutexLock lock(mutex_);
  prefixes_.for_each_covering(key,
                              [&](const LiveIndex& index) { lags |= index.queue.is_behind(); });
  return !lags;
}

std::vector<SearchIndexStats> Indexes::stats() const {
  std::vector<SearchIndexStats> all;
  for (const auto now = index_set(); const auto& [name, named] : now->by_name) {
    all.push_back(named.index->stats());
    if (named.previous != nullptr) all.back().bytes += named.previous->queue.counted_bytes();
  }
  return all;
}

std::string Indexes::warning_for(Bytes map_name) const {
  const std::string map(map_name);
  std::string all;
  const MutexLock lock(mutex_);
  for (const auto& [name, named] : current_.by_name) {
    const auto found = named.warnings.find(map);
    if (found != named.warnings.end() && all.size() < kWarningBytesMax)
      all += (all.empty() ? "" : "; ") + found->second;
  }
  return all;
}

std::optional<std::vector<Position>> Indexes::candidates(const Equality& equality) const {
  for (const auto now = index_set(); const auto& [name, named] : now->by_name) {
    const LiveIndex& index = *named.index;
    const bool has_all = !index.is_backfilling() && !index.lacks_fields() &&
                         index.definition().covers(equality.key_prefix);
    if (!has_all || index.queue.bytes() > ChangeQueue::kChunkBytes) continue;
    if (const auto field =
            search::field_for_equality(index.definition(), equality.field, equality.value))
      return candidates_in(index, *field, equality.value);
  }
  return std::nullopt;
}

// ---- the main thread

void Indexes::start() {
  post_with_all_shards(server_, [this] {
    has_started_ = true;
    follow();
  }).wait();
  warn_of_missing_indexes();
}

// They come with a load, a full sync or a command of the master.
void Indexes::warn_of_missing_indexes() {
  const uint64_t changes = server_.replica_set_records.changes();
  if (std::exchange(record_changes_seen_, changes) == changes) return;
  std::vector<std::string> missing = MissingIndexes(server_.replica_set_records).descriptions();
  std::ranges::sort(missing);
  if (!std::ranges::includes(missing_warned_of_, missing))
    log::warning("search", "{}", missing_indexes_warning(missing));
  missing_warned_of_ = std::move(missing);
}

// A queue counts under maxmemory, so a long one would evict the keys of a small server.
void Indexes::follow_options() {
  const MutexLock lock(mutex_);  // so that no thread stores older limits last
  const size_t limit = own_limit(server_);
  constexpr size_t kMost = Backpressure::kQueueBytesMax;
  backpressure_.queue_bytes_max.store(
      limit == 0 ? kMost : std::clamp(limit / 32, ChangeQueue::kChunkBytes, kMost));
  const bool is_soft = limit == 0 || has_evictable_keys(server_) || has_values_to_demote(server_);
  workers.memory_limit.store(limit);
  workers.is_limit_hard.store(!is_soft);
}

// A store may have come or gone since the indexes were made.
void Indexes::follow_stores(const IndexSet& now) {
  for (const StorePointer& store : server_.stores.all()) {
    if (store->is_indexed.load() || !store->has_typed_columns()) continue;
    const auto covers = [&](Bytes prefix) { return may_cover(prefix, *store); };
    for (const auto& [name, named] : now.by_name) {
      if (std::ranges::any_of(named.index->definition().prefixes, covers))
        store->is_indexed.store(true);
    }
  }
  const std::vector<search::TypedTable> tables = typed_tables(server_);
  MutexLock lock(mutex_);
  if (tables == tables_) return;
  lock.unlock();
  if (!is_pending(retyping_)) retyping_ = post_with_all_shards(server_, [this] { follow(); });
}

void Indexes::tick() {
  cursors.tick(monotonic_clock_ms());
  warn_of_missing_indexes();
  const std::shared_ptr<const IndexSet> now = index_set();
  if (now->by_name.empty()) return;
  {
    const OptionsReadGuard reads(server_.options);
    follow_options();
    refiner_.tick(*workers.indexes(), workers.is_over_hard_limit());
  }
  follow_stores(*now);
  workers.wake();               // a thread may have failed to start
  IndexCatalog::Names altered;  // and no longer in need of their previous indexes
  for (const auto& [name, named] : now->by_name) {
    if (named.previous != nullptr && !named.index->is_backfilling()) altered.insert(name);
  }
  if (!is_pending(retiring_) && !altered.empty())
    retiring_ =
        post_with_all_shards(server_, [this, altered] { reconcile(Cause::kRecords, altered); });
}

}  // namespace cobnut::search_service
