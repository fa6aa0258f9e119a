// Writes to keys that have no row yet. A new hash gets the constant defaults of its table, and a
// write does not take a computed default for NULL (rule O21 of src/store/README.md). A map with
// `insert = false` refuses such writes.
//
// Owner: the thread that holds the shards of the keys.
#pragma once

#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "command_api/key_access.h"
#include "server_state/server.h"
#include "server_state/store.h"
#include "store_protocol/store_protocol.h"

namespace cobnut {

// Returns the catalog if a command that makes this hash begins a row with defaults; else nullptr.
// REQUIRES: the key is absent, and the command has passed its StoreGate.
std::shared_ptr<const TableCatalog> defaults_of_new_row(const Context& cx, const Key& key);
// Returns the number from which an increment counts if it begins such a row, or nullopt if the
// database computes the default of this field.
std::optional<std::string> start_of_increment(const TableCatalog& defaults, Bytes field);

// Returns a field of the command whose default the database has yet to compute for this key.
std::optional<Bytes> uncomputed_field(const Server& server, const Store& store,
                                      const KeyAccess& access);
// Returns true if such a command runs anyway where it cannot wait.
bool runs_before_insert(const Store& store, const CommandSpec& spec);
std::string error_of_uncomputed(Bytes field);

// Returns true if the row may have a value for a field that the command names and its key lacks.
// Only commands inside EXEC and scripts run in that state, since they cannot wait for the row.
bool row_may_have_field(const Context& cx, const Args& args);

// The writes of one request to maps that never insert.
class NeededRows {
 public:
  void add(const KeyAccess& access);  // REQUIRES: the command writes to this key
  // Returns the error that refuses the request, or an empty string. The store judges the rows of
  // which nothing is known. REQUIRES: the request's loads have been used.
  std::string refusal(const Server& server, int64_t now_ms) const;

 private:
  struct Needed {
    Key key;
    bool is_loaded;
    bool is_deleted;  // by an earlier command of the same transaction
  };
  std::vector<Needed> needed_;
  std::set<Bytes> deleted_;
};

}  // namespace cobnut
