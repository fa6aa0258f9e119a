#include "search/vector/store.h"

#include <algorithm>
#include <atomic>
#include <optional>
#include <utility>

#include "base/mutex.h"
#include "search/vector/audit.h"
#include "search/vector/generation.h"
#include "search/vector/grace.h"
#include "search/vector/probe.h"
#include "search/vector/quantizer.h"

namespace cobnut::search {

class VectorStore::State {
 public:
  using GenerationPtr = std::shared_ptr<ann::Generation>;

  // Searches wait for the mutex to begin, so each hold of it does at most this much.
  static constexpr size_t kRemovalsPerHold = 64, kCopiedBytesPerHold = size_t{32} << 10;

  explicit State(const VectorOptions& field)
      : options(field),
        compact(field),
        floats(field, ann::Quantizer::Form::kFloats),
        codes(compact.keeps_floats() ? VectorCodes::kFloats : VectorCodes::kBytes),
        current(make_generation(compact)) {}

  GenerationPtr make_generation(const ann::Quantizer& quantizer) const {
    return std::make_shared<ann::Generation>(options, quantizer);
  }
  std::string floats_of(Bytes vector) const {
    return floats.encode(vector, ann::Quantizer::Role::kDocument);
  }
  // The graph is then neither walked nor extended.
  bool is_coarse() const NEEDS(mutex) {
    return codes == VectorCodes::kTooCoarse || codes == VectorCodes::kRefining;
  }

  bool has_garbage() const NEEDS(mutex) {
    return removals.has_ready() || current->can_reclaim() || (next && next->can_reclaim());
  }

  void collect_garbage() NEEDS(mutex) {
    for (size_t i = 0; i < kRemovalsPerHold && removals.has_ready(); i++) {
      const uint64_t serial = removals.pop();
      current->remove(serial);
      if (next) next->remove(serial);
    }
    current->reclaim(kRemovalsPerHold);
    if (next) next->reclaim(kRemovalsPerHold);
  }

  bool has_work() const NEEDS(mutex) {
    return has_garbage() || previous.use_count() == 1 || can_rebuild() || can_audit() ||
           (!is_coarse() && growing()->has_job());
  }

  // Does one piece of work. False: there was none.
  bool work(Budget& budget) {
    GenerationPtr generation;  // may be the last owner, so it ends after the lock
    MutexLock lock(mutex, MutexLock::Spinning{});
    if (!has_work()) return false;
    if (has_garbage()) {
      collect_garbage();
    } else if (previous.use_count() == 1) {
      generation = std::exchange(previous, nullptr);
    } else if (can_rebuild()) {
      rebuild();
    } else if (can_audit()) {
      generation = current;
      const ann::Generation::View view = generation->view();
      audits.note_audit();
      lock.unlock();
      const double blurred = ann::share_of_blurred(compact, view, budget);
      lock.lock();
      if (budget.ok()) judge_codes(blurred);
    } else if (const std::optional<ann::Generation::Job> job = growing()->take_job()) {
      generation = growing();
      lock.unlock();
      job->run(budget);
      lock.lock();
      generation->finish(*job);
    }
    return true;
  }

  const VectorOptions options;
  const ann::Quantizer compact, floats;

  Mutex mutex;
  std::atomic<VectorCodes> codes;  // changes under the mutex
  bool is_confirmed GUARDED_BY(mutex) = false;
  ann::AuditSchedule audits GUARDED_BY(mutex);
  GenerationPtr current GUARDED_BY(mutex);   // serves the searches
  GenerationPtr next GUARDED_BY(mutex);      // is built to replace it
  GenerationPtr previous GUARDED_BY(mutex);  // waits for its last search, so that no query frees it
  ann::GraceQueue<uint64_t> removals GUARDED_BY(mutex);  // wait for the snapshots that show them
  size_t changes = 0;                                    // since commit(); the writer's own

 private:
  const GenerationPtr& growing() const NEEDS(mutex) { return next ? next : current; }

  bool can_audit() const NEEDS(mutex) {
    return codes < VectorCodes::kRefining && audits.is_due(current->vectors());
  }

  // A smaller blurred part is not worth floats for all. Its searches walk further instead.
  void judge_codes(double blurred) NEEDS(mutex) {
    constexpr double kCoarseShare = 1.0 / 16;
    if (codes == VectorCodes::kBytes && blurred >= kCoarseShare) codes = VectorCodes::kTooCoarse;
    if (codes == VectorCodes::kTooCoarse && blurred == 0) codes = VectorCodes::kBytes;
  }

  bool can_rebuild() const NEEDS(mutex) {
    if (!next) return !previous && current->is_half_empty();
    const ann::DirectoryCursor missing = current->directory().from(next->directory().end());
    return missing.at_end() ? is_next_as_good() : next->can_copy(*current, missing.serial());
  }

  // Nothing is linked in the current generation meanwhile. So this comes true under any load.
  bool is_next_as_good() const NEEDS(mutex) {
    if (codes == VectorCodes::kRefining) return is_confirmed;
    return is_coarse() || next->tail() <= current->tail();
  }

  void rebuild() NEEDS(mutex) {
    if (!next) next = make_generation(current->quantizer());
    const bool has_more = next->copy_from(
        *current, 1 + kCopiedBytesPerHold / (128 + current->quantizer().code_bytes()));
    next->reclaim(kRemovalsPerHold);
    if (has_more || !is_next_as_good()) return;
    previous = std::exchange(current, std::exchange(next, nullptr));
    if (codes == VectorCodes::kRefining) codes = VectorCodes::kFloats;
  }
};

const char* name_of(VectorCodes codes) {
  constexpr const char* kNames[] = {"bytes", "too_coarse", "refining", "floats"};
  return kNames[static_cast<size_t>(codes)];
}

VectorStore::VectorStore(const VectorOptions& options) : state_(std::make_unique<State>(options)) {}
VectorStore::~VectorStore() = default;

EncodedVector VectorStore::encode(Bytes vector) const {
  if (codes() == VectorCodes::kFloats) return {state_->floats_of(vector), {}};
  return {state_->compact.encode(vector, ann::Quantizer::Role::kDocument), std::string(vector)};
}

void VectorStore::add(uint64_t serial, const EncodedVector& encoded) {
  State& state = *state_;
  const MutexLock lock(state.mutex, MutexLock::Spinning{});
  if (codes() == VectorCodes::kFloats && !encoded.vector.empty()) {
    state.current->add(serial, state.floats_of(encoded.vector));
  } else {
    state.current->add(serial, encoded.code);
  }
  if (codes() == VectorCodes::kRefining) state.next->stage(serial, state.floats_of(encoded.vector));
  state.audits.count_addition();
  state.changes++;
}

void VectorStore::remove(uint64_t serial) {
  State& state = *state_;
  const MutexLock lock(state.mutex, MutexLock::Spinning{});
  if (state.current->directory().contains(serial)) state.removals.push(serial);
  state.changes++;
}

// The writer collects more garbage than it makes. So slots are reused even if the search threads
// have no time for maintain().
VectorPin VectorStore::commit() {
  State& state = *state_;
  for (size_t holds = 2 * std::exchange(state.changes, 0) / State::kRemovalsPerHold;; holds--) {
    const MutexLock lock(state.mutex, MutexLock::Spinning{});
    state.removals.seal();
    state.collect_garbage();
    if (holds == 0 || !state.has_garbage()) return state.removals.pin();
  }
}

std::vector<VectorCandidate> VectorStore::search(const VectorSearch& search,
                                                 const VectorFilter& filter, Budget& budget) const {
  if (!search.radius && search.count == 0) return {};
  State& state = *state_;
  VectorSearch whole = search;
  if (whole.ef == 0) whole.ef = std::max(1u, state.options.ef_runtime);
  if (!whole.epsilon) whole.epsilon = state.options.epsilon;

  MutexLock lock(state.mutex, MutexLock::Spinning{});
  const State::GenerationPtr generation = state.current;
  const ann::Generation::View view = generation->view();
  if (state.is_coarse()) whole.plan = VectorSearch::Plan::kScan;
  lock.unlock();
  std::vector<VectorCandidate> found =
      ann::probe(generation->quantizer(), view, whole, filter, budget);

  constexpr size_t kUsualCandidatesMax = 128;
  if (!search.radius && found.size() > kUsualCandidatesMax && found.size() / 4 > search.count) {
    lock.lock();
    state.audits.count_surplus(found.size());
    lock.unlock();
  }
  return found;
}

bool VectorStore::needs_maintenance() const {
  State& state = *state_;
  const MutexLock lock(state.mutex, MutexLock::Spinning{});
  return state.has_work();
}

bool VectorStore::maintain(Budget& budget) {
  constexpr size_t kPiecesMax = 16, kPieceCost = 1000;
  size_t pieces = 0;
  while (pieces < kPiecesMax && budget.step(kPieceCost) && state_->work(budget)) pieces++;
  return pieces > 0;
}

VectorCodes VectorStore::codes() const { return state_->codes; }

bool VectorStore::begin_refining() {
  State& state = *state_;
  const MutexLock lock(state.mutex, MutexLock::Spinning{});
  if (codes() != VectorCodes::kTooCoarse || state.next || state.previous) return false;
  state.next = state.make_generation(state.floats);
  state.codes = VectorCodes::kRefining;
  state.is_confirmed = false;
  return true;
}

bool VectorStore::abandon_refining() {
  State& state = *state_;
  const MutexLock lock(state.mutex, MutexLock::Spinning{});
  if (codes() != VectorCodes::kRefining) return false;
  state.previous = std::exchange(state.next, nullptr);
  state.codes = VectorCodes::kTooCoarse;
  return true;
}

void VectorStore::confirm_refining() {
  State& state = *state_;
  const MutexLock lock(state.mutex, MutexLock::Spinning{});
  state.is_confirmed = true;
}

void VectorStore::refine(uint64_t serial, Bytes vector) {
  if (codes() != VectorCodes::kRefining) return;
  State& state = *state_;
  const std::string code = state.floats_of(vector);
  const MutexLock lock(state.mutex, MutexLock::Spinning{});
  if (codes() == VectorCodes::kRefining && state.current->directory().contains(serial))
    state.next->stage(serial, code);
}

VectorStats VectorStore::stats() const {
  State& state = *state_;
  const MutexLock lock(state.mutex, MutexLock::Spinning{});
  const size_t removals = state.removals.size();
  const size_t passing = removals * sizeof(uint64_t) + (state.next ? state.next->bytes() : 0) +
                         (state.previous ? state.previous->bytes() : 0);
  const size_t all = state.current->vectors();
  VectorStats stats{.vectors = all - removals,
                    .tail = state.current->tail(),
                    .bytes = sizeof(State) + state.current->bytes() + passing,
                    .bytes_dead = state.current->bytes_dead(removals) + passing};
  if (!state.is_coarse()) return stats;

  if (state.options.algorithm == VectorAlgorithm::kHnsw) stats.tail = stats.vectors;
  const size_t refined = codes() == VectorCodes::kRefining ? state.next->vectors() : 0;
  const size_t growth = state.floats.code_bytes() - state.compact.code_bytes();
  stats.bytes_wanted = (all - refined) * growth;
  // The growth counts as live from the start, so that eviction makes room for it step by step.
  if (refined > 0)
    stats.bytes_dead -= std::min(passing, (refined - refined * removals / all) * growth);
  return stats;
}

}  // namespace cobnut::search
