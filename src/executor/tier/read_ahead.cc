#include "executor/tier/read_ahead.h"

#include "base/assert.h"
#include "tier/tier.h"

namespace cobnut {

class ReadAhead::Group final : public tier::LoadGroup, public Signal {
  void on_ended() override { fire(); }
};

void ReadAhead::add_stub(const Keyspace& keyspace, const Entry& stub) {
  tier_ = keyspace.tier();
  add(tier_->loads.join(stub.stub()));
}

void ReadAhead::add(tier::LoadPointer load) {
  if (empty()) group_ = std::make_shared<Group>();
  group_->LoadGroup::add(std::move(load));
}

size_t ReadAhead::bytes() const { return empty() ? 0 : group_->bytes(); }

bool ReadAhead::is_full() const {
  return !empty() && (group_->loads().size() >= kReadsMax || bytes() >= kBytesMax);
}

void ReadAhead::load() {
  if (!empty()) tier_->read(group_->loads());
}

tier::LoadGroupPointer ReadAhead::group() const {
  DEBUG_ASSERT(!empty());
  return group_;
}

SignalPointer ReadAhead::signal() const {
  DEBUG_ASSERT(!empty());
  return group_;
}

}  // namespace cobnut
