#include "keyspace/cold/materialized_entry.h"

#include "keyspace/hashes/packed_hash.h"
#include "keyspace/keyspace.h"
#include "keyspace/values/entry_store.h"
#include "tier/tier.h"

namespace cobnut {

void MaterializedEntry::read(const Keyspace& keyspace, const Entry& stub) {
  load_ = keyspace.tier()->read_in_place(stub.stub());
  fault_ = load_->fault();
  if (fault_ != tier::Fault::kNone) return;
  block_ = EntryStore::detach(stub, load_->value());
  entry_ = block_.get();
}

PinnedStub::PinnedStub(const Keyspace& keyspace, const Entry& stub)
    : pin_(keyspace.tier()->segments.pin(stub.stub().address)),
      layout_(stub.is_packed_hash() ? stub.hash_header().layout : kNoLayout),
      block_(EntryStore::detach(stub)) {}

}  // namespace cobnut
