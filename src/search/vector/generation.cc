#include "search/vector/generation.h"

#include <algorithm>
#include <cstring>
#include <utility>

#include "base/assert.h"

namespace cobnut::search::ann {

Generation::Generation(const VectorOptions& options, const Quantizer& quantizer)
    : quantizer_(quantizer),
      records_(options.algorithm == VectorAlgorithm::kHnsw
                   ? GraphNodes::record_bytes(quantizer, options.m)
                   : quantizer.code_bytes()) {
  if (options.algorithm != VectorAlgorithm::kHnsw) return;
  ASSERT_OP(options.m, >=, 2u);
  nodes_.emplace(quantizer, options.m, records_);
  graph_.emplace(*nodes_, options.ef_construction);
}

void Generation::add(uint64_t serial, Bytes code) {
  ASSERT_EQ(code.size(), quantizer_.code_bytes());
  Slot slot = nodes_ ? nodes_->find(code) : kNoSlot;
  if (slot != kNoSlot) {
    retire(nodes_->add_owner(slot, serial));
  } else {
    slot = make_record(code);
    if (nodes_) {
      nodes_->create(slot, serial);
      tail_++;
    }
  }
  directory_.add(serial, slot);
}

void Generation::remove(uint64_t serial) {
  if (unstage(serial)) return;
  const Slot slot = directory_.remove(serial);
  if (slot == kNoSlot) return;
  if (nodes_) {
    retire(nodes_->remove_owner(slot, serial));
    if ((*nodes_)[slot].is_live()) return;
    bury(slot);
  } else {
    retired_.push({slot, nullptr});
  }
  live_--;
}

void Generation::stage(uint64_t serial, Bytes code) {
  ASSERT_EQ(code.size(), quantizer_.code_bytes());
  if (serial >= directory_.end() && !staged_.contains(serial)) staged_[serial] = make_record(code);
}

bool Generation::copy_from(const Generation& other, size_t most) {
  DirectoryCursor cursor = other.directory_.from(directory_.end());
  for (; !cursor.at_end() && most > 0; cursor.next(), most--) {
    const uint64_t serial = cursor.serial();
    if (!can_copy(other, serial)) break;
    const char* code =
        staged_.empty() ? other.records_.at(cursor.slot()) : records_.at(staged_[serial]);
    add(serial, {code, quantizer_.code_bytes()});
    unstage(serial);
  }
  return !cursor.at_end();
}

void Generation::reclaim(size_t most) {
  retired_.seal();
  for (; most > 0 && retired_.has_ready(); most--) {
    const Slot slot = retired_.pop().slot;
    if (slot == kNoSlot) continue;
    if (nodes_) nodes_->destroy(slot);
    records_.release(slot);
  }
}

Generation::View Generation::view() const {
  return {.pin = retired_.pin(),
          .records = &records_,
          .pages = directory_.pages(),
          .graph = graph_ ? &*graph_ : nullptr,
          .tail_from = linking_.empty() ? waiting_from_ : linking_.front().serial,
          .size = directory_.size(),
          .tail = tail_};
}

bool Generation::has_job() const {
  return graph_ && (can_sweep() || waiting_from_ < directory_.end());
}

std::optional<Generation::Job> Generation::take_job() {
  if (!has_job()) return std::nullopt;
  if (can_sweep()) {
    if (!sweep_) sweep_.emplace(*graph_, std::exchange(dead_, {}));
    is_sweep_taken_ = true;
    return Job{retired_.pin(), &*graph_, &*sweep_, kNoSlot};
  }
  const Slot slot = take_from_tail();
  if (slot == kNoSlot) return std::nullopt;
  return Job{retired_.pin(), &*graph_, nullptr, slot};
}

void Generation::finish(const Job& job) {
  if (job.sweep == nullptr) {
    const auto linking = find_linking(job.slot);
    if (linking->has_died) dead_.push_back(job.slot);
    linking_.erase(linking);
    tail_--;
    return;
  }
  is_sweep_taken_ = false;
  if (!sweep_->is_done()) return;
  for (const Slot slot : sweep_->dead()) retired_.push({slot, nullptr});
  retired_.seal();
  sweep_.reset();
}

bool Generation::is_half_empty() const {
  return records_.end() > std::max(2 * live_, records_.chunk_records());
}

size_t Generation::bytes() {
  constexpr size_t kBytesPerStaged = 48;
  const size_t dead = dead_.capacity() + (sweep_ ? sweep_->dead().capacity() : 0);
  return sizeof(*this) + records_.bytes() + directory_.bytes() + (nodes_ ? nodes_->bytes() : 0) +
         retired_.size() * sizeof(Retired) + dead * sizeof(Slot) + staged_.size() * kBytesPerStaged;
}

size_t Generation::bytes_dead(size_t removals) const {
  const size_t dying = removals == 0 ? 0 : live_ * removals / vectors();
  return (records_.end() - live_ + dying) * records_.record_bytes() +
         retired_.size() * sizeof(Retired);
}

Slot Generation::make_record(Bytes code) {
  const Slot slot = records_.allocate();
  memcpy(records_.at(slot), code.data(), code.size());
  live_++;
  return slot;
}

bool Generation::unstage(uint64_t serial) {
  const auto entry = staged_.extract(serial);
  if (entry.empty()) return false;
  records_.release(entry.mapped());
  live_--;
  return true;
}

void Generation::retire(GraphNodes::OldOwners owners) {
  if (owners) retired_.push({kNoSlot, std::move(owners)});
}

void Generation::bury(Slot slot) {
  GraphNode& node = (*nodes_)[slot];
  if (node.stage == GraphNode::kWaiting) {
    node.stage = GraphNode::kOut;
    retired_.push({slot, nullptr});
    tail_--;
  } else if (const auto linking = find_linking(slot); linking != linking_.end()) {
    linking->has_died = true;
  } else {
    dead_.push_back(slot);
  }
}

// A sweep begins when a tenth of the graph is dead.
bool Generation::can_sweep() const {
  if (sweep_) return !is_sweep_taken_;
  return !dead_.empty() && 9 * dead_.size() + tail_ >= live_;
}

Slot Generation::take_from_tail() {
  constexpr size_t kLooksMax = 256;  // at documents that share a node with an older one
  DirectoryCursor cursor = directory_.from(waiting_from_);
  for (size_t looks = 0; !cursor.at_end(); cursor.next(), looks++) {
    if (looks == kLooksMax) return kNoSlot;
    waiting_from_ = cursor.serial() + 1;
    GraphNode& node = (*nodes_)[cursor.slot()];
    if (node.stage != GraphNode::kWaiting) continue;
    node.stage = GraphNode::kLinking;
    linking_.push_back({cursor.serial(), cursor.slot(), false});
    return cursor.slot();
  }
  waiting_from_ = directory_.end();
  return kNoSlot;
}

std::vector<Generation::Linking>::iterator Generation::find_linking(Slot slot) {
  return std::ranges::find(linking_, slot, &Linking::slot);
}

}  // namespace cobnut::search::ann
