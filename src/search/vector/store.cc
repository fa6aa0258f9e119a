#include "search/vector/store.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "base/mutex.h"
#include "search/vector/coder.h"
#include "search/vector/generation.h"
#include "search/vector/grace.h"
#include "search/vector/probe.h"

namespace cobnut::search {

class VectorStore::State {
 public:
  using GenerationPtr = std::shared_ptr<ann::Generation>;

  // Searches wait for the mutex to begin, so each hold of it does at most this much.
  static constexpr size_t kRemovalsPerHold = 64, kCopiedBytesPerHold = size_t{32} << 10;

  explicit State(const VectorOptions& field)
      : options(field), coder(field), current(make_generation()) {}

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
    return has_garbage() || previous.use_count() == 1 || can_rebuild() || growing()->has_job();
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
  const ann::Coder coder;

  Mutex mutex;
  GenerationPtr current GUARDED_BY(mutex);   // serves the searches
  GenerationPtr next GUARDED_BY(mutex);      // is built to replace it
  GenerationPtr previous GUARDED_BY(mutex);  // waits for its last search, so that no query frees it
  ann::GraceQueue<uint64_t> removals GUARDED_BY(mutex);  // wait for the snapshots that show them
  size_t changes = 0;                                    // since commit(); the writer's own

 private:
  GenerationPtr make_generation() const {
    return std::make_shared<ann::Generation>(options, coder);
  }
  const GenerationPtr& growing() const NEEDS(mutex) { return next ? next : current; }

  bool can_rebuild() const NEEDS(mutex) {
    if (!next) return !previous && current->is_half_empty();
    return !current->directory().from(next->directory().end()).at_end() || is_next_as_good();
  }

  // Nothing is linked in the current generation meanwhile. So this comes true under any load.
  bool is_next_as_good() const NEEDS(mutex) { return next->tail() <= current->tail(); }

  void rebuild() NEEDS(mutex) {
    if (!next) next = make_generation();
    const bool has_more =
        next->copy_from(*current, 1 + kCopiedBytesPerHold / (128 + coder.code_bytes()));
    next->reclaim(kRemovalsPerHold);
    if (!has_more && is_next_as_good())
      previous = std::exchange(current, std::exchange(next, nullptr));
  }
};

VectorStore::VectorStore(const VectorOptions& options) : state_(std::make_unique<State>(options)) {}
VectorStore::~VectorStore() = default;

std::string VectorStore::encode(Bytes vector) const {
  return state_->coder.encode(vector, ann::Coder::Role::kDocument);
}

void VectorStore::add(uint64_t serial, Bytes code) {
  State& state = *state_;
  const MutexLock lock(state.mutex, MutexLock::Spinning{});
  state.current->add(serial, code);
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
  lock.unlock();
  return ann::probe(state.coder, view, whole, filter, budget);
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

VectorStats VectorStore::stats() const {
  State& state = *state_;
  const MutexLock lock(state.mutex, MutexLock::Spinning{});
  const size_t removals = state.removals.size();
  const size_t passing = removals * sizeof(uint64_t) + (state.next ? state.next->bytes() : 0) +
                         (state.previous ? state.previous->bytes() : 0);
  return {.vectors = state.current->directory().size() - removals,
          .tail = state.current->tail(),
          .bytes = sizeof(State) + state.current->bytes() + passing,
          .bytes_dead = state.current->bytes_dead(removals) + passing};
}

}  // namespace cobnut::search
