// Tracks whether a cached key is complete enough for a write to build on. The key may lack
// something that its row has: a column added to the table since the load, or digits of a number in
// a document. A write must then not treat the key as the whole row (rules O17 and O18 of
// src/store/README.md). This class reads and updates one key's entry in shard/row_origins.h.
//
// Owner: the thread that holds the shard.
#pragma once

#include <string>

#include "command_api/key_access.h"
#include "server_state/server.h"
#include "server_state/store.h"

namespace cobnut {

// Returns true if a JSON command keeps parts of the old document.
bool edits_document(const KeyAccess& access);

class WriteBasis {
 public:
  static bool matters_to(const Store& store) {
    return store.writes() && store.type != Type::kString;
  }

  // REQUIRES: matters_to(store).
  WriteBasis(const Server& server, const Store& store, const Key& key);

  // -- Checks before a write
  // Returns true if the row must be loaded again, because both the key and its outbox entry are too
  // old for this write.
  bool needs_load(const KeyAccess& access) const { return lacks_parts(access, origin().loaded_ms); }
  // Returns true if such a write still leaves the right row where it cannot wait for that load.
  bool can_do_without_load(const KeyAccess& access) const;
  bool is_too_old(const Fetch& load, const KeyAccess& access) const;
  bool has_rounded_number() const;

  // Records a load of the key. Call it before the row is inserted. `row` is nullptr if the store
  // has none.
  void note_load(const Fetch& load, const StoreRow* row, bool is_for_write);
  // Restores the numbers in `text`, the JSON text of a written document, to the spelling that they
  // had in the row.
  void restore_numbers(std::string& text, bool is_replaced);
  void note_import();  // notes that the key has come from another node

 private:
  RowOrigin origin() const;
  void set_origin(RowOrigin origin, bool is_for_write);
  bool lacks_parts(const KeyAccess& access, int64_t loaded_ms) const;
  bool suffices(int64_t loaded_ms) const;
  bool entry_knows_field(Bytes field) const;
  template <typename Known>
  bool names_new_column(const KeyAccess& access, int64_t loaded_ms, Known is_known) const;

  const Store& store_;
  const Key key_;
  Shard& shard_;
  const MapNumber map_;
};

}  // namespace cobnut
