// All indexes of a server. They follow the catalog (X1), and are notified of every change of a key
// (X2). The set changes only while all shards are held, so a writer reads it without a lock.
#pragma once

#include <future>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "command_api/changes/change_listeners.h"
#include "search/text/synonyms.h"
#include "search_service/cluster/links.h"
#include "search_service/cursors.h"
#include "search_service/flush_mark.h"
#include "search_service/index_catalog.h"
#include "search_service/live_index.h"
#include "search_service/prefix_table.h"
#include "search_service/private_snapshots.h"
#include "search_service/vector_refiner.h"
#include "search_service/workers.h"

namespace cobnut::search_service {

// The indexes that exist at one time.
struct IndexSet {
  struct Named {
    std::shared_ptr<const CatalogEntry> entry = nullptr;
    IndexPointer index = nullptr;
    IndexPointer previous = nullptr;  // the index before FT.ALTER, which serves during the backfill
    std::shared_ptr<const search::Synonyms> synonyms = nullptr;  // nullptr: there are none
    std::map<std::string, std::string> warnings = {};  // by map: the fields that no row can fill

    bool has(const IndexPointer& one) const { return one == index || one == previous; }
  };
  std::map<std::string, Named, std::less<>> by_name;
  Aliases aliases;
  uint64_t digest = 0;  // IndexCatalog::digest(), in a cluster

  const Named* find(Bytes name) const;  // also by an alias. nullptr: there is none
};

class Indexes final : public SearchIndexes, private ChangeListener {
 public:
  explicit Indexes(Server& server);
  static Indexes& of(const Server& server) { return static_cast<Indexes&>(*server.search); }

  // -- any thread
  std::shared_ptr<const IndexSet> index_set() const;  // The first call after a change makes a copy.
  std::optional<IndexSet::Named> find(Bytes name) const;                  // also by an alias
  std::shared_ptr<const search::Synonyms> synonyms_of(Bytes name) const;  // nullptr: none

  IndexCatalog& catalog(Effects* effects);  // for changes. REQUIRES: all shards are held

  // As follow(), for a caller that changes no key before it unlocks the shards. So a new index gets
  // all later writes, and may do without a backfill.
  void follow_command() { reconcile(Cause::kCommand); }
  void follow_alter_without_scan() { reconcile(Cause::kAlterWithoutScan); }
  void follow_options();  // REQUIRES: the thread may read them

  // -- SearchIndexes
  void follow() override { reconcile(Cause::kRecords); }
  void note_flush(Flusher flusher, Effects* effects) override;
  bool keeps_up_with(Bytes key) const override;
  std::vector<SearchIndexStats> stats() const override;
  std::string warning_for(Bytes map_name) const override;
  std::optional<std::vector<Position>> candidates(const Equality& equality) const override;
  void start() override;
  void tick() override;
  void stop() override {
    workers.stop();
    links.stop();
  }

 private:
  enum class Cause : uint8_t { kCommand, kAlterWithoutScan, kRecords };
  struct Replacement {
    std::string name;
    IndexSet::Named before, after;  // either may be empty
  };

  void on_changes(const Effects& effects) override;
  bool wants_records() const override { return false; }

  void begin_again();
  void reconcile(Cause cause, IndexCatalog::Names names = {});
  Replacement replacement_for(const std::string& name, Cause cause);
  Result<IndexSet::Named> begin(search::Definition definition, const IndexSet::Named& before,
                                Cause cause);
  void note_warnings(const IndexSet::Named& before, IndexSet::Named& after) const;
  void warn_of_missing_indexes();
  void follow_stores(const IndexSet& now);
  void put_in_force(std::span<const Replacement> replacements, uint64_t digest);
  void end(LiveIndex& index, const IndexPointer& successor);
  void relist(const Replacement& replacement) NEEDS(mutex_);

  Server& server_;
  Backpressure backpressure_{server_};
  VectorRefiner refiner_{server_};
  // These change while all shards are held.
  bool has_started_;
  IndexCatalog catalog_{server_};
  std::vector<search::TypedTable> tables_;  // It changes under mutex_ too, as prefixes_ does.
  PrefixTable prefixes_;  // It changes under mutex_ too, for readers without a shard.

  mutable Mutex mutex_;
  IndexSet current_ GUARDED_BY(mutex_);
  mutable std::shared_ptr<const IndexSet> copy_ GUARDED_BY(mutex_);  // a copy of current_, or null
  std::atomic<bool> has_had_synonyms_{false};  // Until then, synonyms_of() does not lock mutex_.
  // Only the main thread uses these.
  std::future<void> retiring_, retyping_;
  uint64_t record_changes_seen_ = 0;
  std::vector<std::string> missing_warned_of_;

 public:
  Cursors cursors{server_.query_budget};
  Links links{"search links"};
  PrivateSnapshots private_snapshots{server_};
  // The role epoch in which this master last pulled the catalog.
  std::atomic<uint64_t> pulled_epoch{UINT64_MAX};
  std::atomic<int64_t> pulled_ms{0};  // the monotonic time at which that pull began
  FlushMark flush_mark;
  Workers workers;  // last, since its threads use the others
};

}  // namespace cobnut::search_service
