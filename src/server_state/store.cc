#include "server_state/store.h"

#include "store_protocol/store_protocol.h"

namespace cobnut {

std::shared_ptr<const TableCatalog> Store::catalog() const {
  const MutexLock lock(mutex_);
  return catalog_;
}

void Store::set_catalog(TableCatalog catalog) {
  table.has_checks.store(catalog.has_checks);
  const MutexLock lock(mutex_);
  catalog_ = std::make_shared<const TableCatalog>(std::move(catalog));
}

bool Store::shares_database_with(const Store& other) const {
  const std::shared_ptr<const TableCatalog> own = catalog(), its = other.catalog();
  return own != nullptr && its != nullptr && !own->database.empty() &&
         own->database == its->database;
}

SignalPointer Store::next_change() {
  const MutexLock lock(mutex_);
  if (next_change_ == nullptr) next_change_ = std::make_shared<Signal>();
  return next_change_;
}

void Store::note_change() {
  MutexLock lock(mutex_);
  const SignalPointer change = std::exchange(next_change_, nullptr);
  lock.unlock();
  if (change != nullptr) change->fire();
}

}  // namespace cobnut
