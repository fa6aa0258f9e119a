// Gives a new hash the constant defaults of the row that its store will insert (rule O21 of
// src/store/README.md). The store is not told of these fields, since it fills them in itself.
#pragma once

#include <memory>
#include <string>

#include "commands/hash/hash_support.h"
#include "executor/stores/new_rows.h"

namespace cobnut {

class RowDefaults {
 public:
  // Construct it before the command changes the key.
  RowDefaults(const Context& cx, const Key& key, Found found) {
    if (!found && cx.server.write_guards.has(WriteGuard::kStores))
      catalog_ = defaults_of_new_row(cx, key);
  }
  explicit operator bool() const { return catalog_ != nullptr; }

  // Finds the number from which an increment of this field counts. False: an error is replied.
  // REQUIRES: there are defaults.
  bool find_start(Context& cx, Bytes field, std::string* start) const;
  // Adds the defaults of the fields that the command has not set, and ends its change. False: an
  // error is replied.
  bool commit(Context& cx, const Key& key, HashEdit& hash, Event event) const {
    return *this ? commit_new_row(cx, key, hash, event) : hash_committed(cx, hash, {event});
  }

 private:
  bool commit_new_row(Context& cx, const Key& key, HashEdit& hash, Event event) const;

  std::shared_ptr<const TableCatalog> catalog_;
};

}  // namespace cobnut
