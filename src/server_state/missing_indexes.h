// The search indexes that Redis or Valkey had, and that nobody has created here yet.
//
// Each is the replica set record "missing-index:NAME", so a restart and a failover do not forget
// it. Its value is its description. Any thread may read them. A change REQUIRES that all shards
// are held.
#pragma once

#include <span>
#include <string>
#include <vector>

#include "rdb/foreign_indexes.h"
#include "server_state/replica_set_records.h"

namespace cobnut {

class MissingIndexes {
 public:
  // `effects` gets the changes, unless it is nullptr.
  explicit MissingIndexes(ReplicaSetRecords& records, Effects* effects = nullptr)
      : records_(records), effects_(effects) {}

  // Returns a printable text for each, such as "'books' with the alias 'novels'".
  std::vector<std::string> descriptions() const;
  bool contains(Bytes name) const;

  // An index whose name could not be read is called "unnamed-1", and so on.
  void add(std::span<const rdb::ForeignIndex> indexes);
  void remove(Bytes name);
  void remove_all();
  // A new index takes the place of the missing one of its name, or else of an unnamed one.
  void note_created(Bytes name);

 private:
  ReplicaSetRecords& records_;
  Effects* const effects_;
};

// The warning for the server log. REQUIRES: there is a description.
std::string missing_indexes_warning(const std::vector<std::string>& descriptions);

}  // namespace cobnut
