#include "tier/value_load.h"

#include <algorithm>

#include "base/assert.h"
#include "tier/value_record.h"

namespace cobnut::tier {

// A load whose destructor waits for the mutex is still in the table, but cannot be shared any more.
LoadPointer LoadTable::join(const Stub& stub) {
  Stripe& stripe = stripe_of(stub);
  const MutexLock lock(stripe.mutex);
  ValueLoad*& listed = stripe.loads[stub.address];
  LoadPointer load =
      listed != nullptr && listed->is_of(stub) ? listed->weak_from_this().lock() : nullptr;
  if (load == nullptr) load = std::make_shared<ValueLoad>(*this, stub);
  listed = load.get();
  return load;
}

LoadPointer LoadTable::replace(const Stub& stub) {
  LoadPointer load = std::make_shared<ValueLoad>(*this, stub);
  Stripe& stripe = stripe_of(stub);
  const MutexLock lock(stripe.mutex);
  stripe.loads[stub.address] = load.get();
  return load;
}

// ---- one load

ValueLoad::~ValueLoad() {
  if (blocks_ != nullptr) table_.memory_bytes_ -= read_.bytes;
  LoadTable::Stripe& stripe = table_.stripe_of(stub_);
  const MutexLock lock(stripe.mutex);
  leave_table(stripe);
}

void ValueLoad::leave_table(LoadTable::Stripe& stripe) {
  const auto listed = stripe.loads.find(stub_.address);
  if (listed != stripe.loads.end() && listed->second == this) stripe.loads.erase(listed);
}

bool ValueLoad::is_of(const Stub& stub) const {
  return stub.address == stub_.address && table_.segments_.generation(stub.address) == generation_;
}

Bytes ValueLoad::value() const {
  ASSERT(has_value());
  return {value_data(), stub_.value_bytes};
}

bool ValueLoad::pin() {
  pin_ = table_.segments_.try_pin(stub_.address, generation_);
  return static_cast<bool>(pin_);
}

bool ValueLoad::prepare(size_t block_bytes) {
  if (blocks_ != nullptr) return true;
  read_.offset = value_address() & ~uint64_t{block_bytes - 1};
  read_.bytes = round_up_to(block_bytes, value_address() + stub_.value_bytes) - read_.offset;
  blocks_ = allocate_blocks(block_bytes, read_.bytes);
  read_.buffer = blocks_.get();
  if (blocks_ != nullptr) table_.memory_bytes_ += read_.bytes;
  return blocks_ != nullptr;
}

bool ValueLoad::is_intact() const {
  return !is_value_ || checksum_of({value_data(), stub_.value_bytes}) == stub_.checksum;
}

void ValueLoad::end(Fault fault) {
  ASSERT(!has_ended());
  pin_ = {};
  LoadTable::Stripe& stripe = table_.stripe_of(stub_);
  MutexLock lock(stripe.mutex);
  fault_ = fault;
  has_ended_.store(true, std::memory_order_release);
  if (fault != Fault::kNone) leave_table(stripe);
  const std::vector<LoadGroupPointer> waiters = std::exchange(waiters_, {});
  lock.unlock();
  for (const LoadGroupPointer& group : waiters) group->count_ended();
}

bool ValueLoad::add_waiter(const LoadGroupPointer& group) {
  const MutexLock lock(table_.stripe_of(stub_).mutex);
  if (!has_ended()) waiters_.push_back(group);
  return !has_ended();
}

// ---- groups

void LoadGroup::add(LoadPointer load) {
  DEBUG_ASSERT(table_ == nullptr);
  bytes_ += load->weight();
  loads_.push_back(std::move(load));
}

// A group that alone is above the limit has its turn when all before it are gone.
void LoadGroup::line_up(LoadTable& table, size_t limit_bytes) {
  ASSERT(table_ == nullptr);
  table_ = &table;
  const uint64_t end = table.reserved_ += bytes_;
  turn_at_ = end - std::min<uint64_t>(end, std::max(limit_bytes, bytes_));
}

void LoadGroup::await_loads(const LoadGroupPointer& group) {
  group->open_.store(group->loads_.size() + 1);
  for (const LoadPointer& load : group->loads_) {
    if (!load->add_waiter(group)) group->count_ended();
  }
  group->count_ended();
}

void LoadGroup::count_ended() {
  if (open_.fetch_sub(1) == 1) on_ended();
}

}  // namespace cobnut::tier
