#include "search/index/index.h"

#include <algorithm>
#include <utility>

#include "base/assert.h"
#include "search/index/index_batch.h"
#include "search/index/key_table.h"
#include "search/index/merge.h"
#include "search/index/merge_policy.h"

namespace cobnut::search {

Index::Index(std::shared_ptr<const Definition> definition)
    : keys_(std::make_unique<KeyTable>()), ticket_(std::make_shared<char>()) {
  Contents empty{.layout = std::make_shared<const SegmentLayout>(std::move(definition))};
  for (const Field* field : empty.layout->vectors) {
    const auto store = std::make_shared<VectorStore>(field->vector);
    empty.vectors.push_back({store, store->commit()});
    stores_.push_back(store.get());
  }
  const MutexLock lock(mutex_);
  install(std::move(empty));
}

Index::~Index() = default;

BuiltBatch Index::build(std::span<const Document> documents, Budget& budget) {
  BuiltBatch batch = std::make_shared<IndexBatch>();
  batch->ticket = ticket_;
  while (urgency_ == Urgency::kOverdue && budget.ok()) merge(Urgency::kOverdue, budget);

  // Beside another batch, too many documents would seem unchanged and be left to publish().
  const bool is_alone = ticket_.use_count() == 2;
  std::vector<KeyChange> to_build;
  to_build.reserve(documents.size());
  for (const KeyChange& change : net_changes(documents, budget)) {
    if (!budget.step(kStepsPerKeyLookup)) break;
    if (change.is_removal()) {
      batch->add_removal(change.document->id);
    } else if (is_alone && !change.is_rewrite && is_unchanged(*change.document)) {
      batch->add_unchanged(*change.document);
    } else {
      to_build.push_back(change);
    }
  }
  add_renewals(documents, batch->renewals, budget);
  batch->build(*snapshot(), to_build, budget);
  return budget.ok() ? batch : nullptr;
}

void Index::publish(const BuiltBatch& built) {
  ASSERT(built != nullptr && built->ticket == ticket_);
  IndexSnapshot old;
  const MutexLock lock(mutex_, MutexLock::Spinning{});
  Contents next = *latest_;
  built->apply(next, *keys_);
  built->ticket = nullptr;
  old = install(std::move(next));
}

IndexSnapshot Index::snapshot() const {
  const MutexLock lock(snapshot_mutex_, MutexLock::Spinning{});
  return snapshot_;
}

std::optional<DocAddress> Index::locate(KeyId id, const Contents& contents) const {
  const MutexLock lock(mutex_);
  return contents.locate(id, *keys_);
}

bool Index::needs_maintenance() const {
  if (urgency_ != Urgency::kNone) return true;
  return std::ranges::any_of(stores_, &VectorStore::needs_maintenance);
}

bool Index::maintain(Budget& budget) {
  // Both get a turn. Steady writes always leave a merge to do, which must not starve the graphs.
  bool has_worked = urgency_ != Urgency::kNone && merge(Urgency::kDue, budget);
  for (VectorStore* store : stores_) {
    if (budget.ok() && store->needs_maintenance()) has_worked |= store->maintain(budget);
  }
  return has_worked;
}

bool Index::may_shrink_by(size_t bytes) const {
  std::vector<LiveSegment> parts = snapshot()->parts;
  return !choose_shrinking_merge(parts, bytes).empty();
}

bool Index::shrink_by(size_t bytes, Budget& budget) {
  return merge([&](std::span<LiveSegment> all) { return choose_shrinking_merge(all, bytes); },
               budget);
}

bool Index::lacks_floats() const {
  return std::ranges::any_of(stores_, [](const VectorStore* store) {
    return store->codes() == VectorCodes::kRefining && store->stats().bytes_wanted > 0;
  });
}

void Index::refine(const Document& document) {
  if (document.kind != Document::Kind::kIndexed) return;
  MutexLock lock(mutex_, MutexLock::Spinning{});
  const auto at = latest_->locate(document.id, *keys_);
  if (!at || !latest_->record_at(*at).has_values(document.hash)) return;
  std::vector<Serial> serials(stores_.size(), Serial{latest_->record_at(*at).serial});
  const SegmentLayout& layout = *latest_->layout;  // all versions share it
  lock.unlock();
  for (const FieldValue value : document.values) {
    const Field& field = layout.definition->fields[value.field];
    if (field.type != FieldType::kVector || field.no_index || value.is_null) continue;
    const size_t store = layout.column_of[value.field];
    stores_[store]->refine(serials[store]++, value.bytes);
  }
}

bool Index::contains(KeyId id) const {
  const MutexLock lock(mutex_);
  const auto at = latest_->locate(id, *keys_);
  return at && !latest_->record_at(*at).failed;
}

IndexStats Index::stats() const { return snapshot()->stats(); }

bool Index::is_unchanged(const Document& document) const {
  if (document.kind != Document::Kind::kIndexed) return false;
  const MutexLock lock(mutex_, MutexLock::Spinning{});
  const auto at = latest_->locate(document.id, *keys_);
  return at && latest_->record_at(*at).has_values(document.hash);
}

bool Index::merge(Urgency urgency, Budget& budget) {
  return merge([&](std::span<LiveSegment> all) { return choose_merge(all, urgency); }, budget);
}

bool Index::merge(const ChooseParts& choose, Budget& budget) {
  MutexLock lock(mutex_);
  Contents next = *latest_;
  const std::span<LiveSegment> parts = choose(next.parts);
  const auto is_taken = [](const LiveSegment& part) { return part.merge != nullptr; };
  if (parts.empty() || std::ranges::any_of(parts, is_taken)) return false;
  Merge work(parts, next.version);
  install(std::move(next));
  lock.unlock();

  work.run(budget);

  lock.lock();
  next = *latest_;
  work.end(next);
  install(std::move(next));
  lock.unlock();  // before `work` frees the old segments
  return true;
}

IndexSnapshot Index::install(Contents next) {
  next.key_bytes = keys_->bytes();
  urgency_ = urgency_of(next.parts);
  IndexSnapshot installed = std::make_shared<const Contents>(std::move(next));
  latest_ = installed.get();
  const MutexLock lock(snapshot_mutex_, MutexLock::Spinning{});
  return std::exchange(snapshot_, std::move(installed));
}

}  // namespace cobnut::search
