// Turns the server's loads, writes and fences into the commands of a map's store, and parses the
// replies. The links of several maps may share a connection. Every call waits for the answer,
// except begin_write(). Owner: one thread.
#pragma once

#include <array>
#include <optional>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "resp/reply_parser.h"
#include "server_state/stores.h"
#include "store/redis_store.h"
#include "store/retry_rules.h"
#include "store/store_connection.h"
#include "store/store_failure.h"
#include "store/store_program.h"
#include "store_protocol/store_protocol.h"

namespace cobnut::store {

class StoreLink;

struct RowWrite {
  StoreLink* link;
  Bytes key;
  const RowChange* change;
  // The key's previous write in the same transaction, if nothing else can have changed the row
  // since. The store need not check the values that this previous write has set.
  const RowChange* before = nullptr;

  // begin_write() sets the remaining fields.
  std::optional<int64_t> expiry_ms;  // It is empty if the row keeps its own expiry.
  bool has_parts = false;            // whether only the changed parts are sent, with PUT
  size_t commands = 0;               // how many replies within EXEC belong to this write
};

// The writes of one batch. All their links share a connection.
struct WriteTransaction {
  std::vector<RowWrite> writes;
  // No delete of the transaction may destroy the rows of these keys (O15).
  std::vector<std::pair<StoreLink*, std::string>> kept;
  // If these rows cannot be checked, nothing is sent, and this counts as the store's answer.
  MaybeStoreFailure refusal;
  // Whether the store may retry a refused write after the later writes of the transaction.
  bool may_reorder = false;
  std::vector<AttemptMark> marks;
  WriteLimits limits;
};

struct RowWriteResult {
  struct Cell {
    std::string field;
    std::optional<std::string> value;
  };
  MaybeStoreFailure failed;
  bool has_defaults = false;  // whether the row has got values that the write did not name
  // The current values of the cells that no longer have what the write has built on (O19).
  std::vector<Cell> changed;
};

struct DatabaseClock {
  std::string database;  // It identifies the database, and differs after its failover.
  int64_t unix_ms = 0;
};

// The rows that a scan has passed, because they have no usable key.
struct KeylessRows {
  uint64_t count = 0;
  std::string example;
};

class StoreLink {
 public:
  // `map_id` names the map on a shared connection. It is 0 if the connection serves no other map.
  StoreLink(StoreProgram& program, const Store& store, StoreConnection& connection,
            uint64_t map_id = 0);
  StoreLink(const StoreLink&) = delete;
  StoreLink& operator=(const StoreLink&) = delete;

  MaybeStoreFailure ping();
  // Gives each key a result, unless the whole query fails. In all calls, keys have the prefix of
  // their map, whether or not the store sees that prefix.
  MaybeStoreFailure load(std::span<const Bytes> keys, std::vector<LoadResult>* results);
  // Sends the transaction, and does not wait for its answer. REQUIRES: each of its links has
  // fenced.
  void begin_write(WriteTransaction& transaction);
  // Waits for the answer to begin_write(), unless it has already come. If it returns kChanged,
  // nothing was stored, and the results name the cells that have changed.
  MaybeStoreFailure end_write(std::span<const RowWrite> writes,
                              std::vector<RowWriteResult>* results);
  // Takes the name by force, which ends the session of any other holder (O7). It also succeeds with
  // a store that does not know FENCE.
  MaybeStoreFailure fence(Bytes name, Bytes owner);
  // Who had the name last: this owner (kKept), nobody that the store knows of (kFree), or another
  // owner (kUsed).
  enum class Claim : uint8_t { kKept, kFree, kUsed };
  bool knows_claims() const { return source_.is_sql(); }
  // Takes the name unless another server holds it. REQUIRES: knows_claims()
  MaybeStoreFailure claim(Bytes name, Bytes owner, Claim* claim);
  // Lets this link share the name that another link of this server holds.
  MaybeStoreFailure join(Bytes name, Bytes owner);
  // Reads the names of the table's columns. It leaves `names` alone if the store does not tell
  // them.
  MaybeStoreFailure columns(std::optional<std::vector<std::string>>* names);
  // Reads the encoded TypedColumns. `is_cached`: they are those that this link's last request has
  // found, and the database is not asked. REQUIRES: Store::has_typed_columns()
  MaybeStoreFailure types(bool is_cached, std::string* encoded);
  MaybeStoreFailure catalog(TableCatalog* catalog);  // REQUIRES: knows_claims()
  // These two set `flaw` to a warning if cobnut_writers cannot be used, and else clear it.
  // REQUIRES: knows_claims()
  MaybeStoreFailure inspect_writers(std::string* flaw);
  // Gives the rows of the name to the owner, and reads their ids. A missing row gets `new_id`.
  MaybeStoreFailure adopt(Bytes name, Bytes owner, Bytes new_id,
                          std::array<std::string, kWriterSessions>* ids, std::string* flaw);
  // Reads one page of the table's keys. A scan begins and ends with the cursor "0".
  // It adds to `keyless`, if that is given and the store is SQL.
  MaybeStoreFailure scan(std::string* cursor, size_t count, std::vector<std::string>* keys,
                         KeylessRows* keyless = nullptr);
  MaybeStoreFailure clock(DatabaseClock* clock);  // REQUIRES: knows_claims()
  // Asks how a mirror of this store learns of changes, and why.
  MaybeStoreFailure method(MirrorMethod* method, std::string* cause);
  // Returns true if the connection on which this link has fenced is gone.
  bool has_lost_name() const { return fenced_on_ != 0 && fenced_on_ != connection_.number(); }
  void forget_name() { fenced_on_ = 0; }
  void release();  // Removes the map from a shared connection.

 private:
  MaybeStoreFailure load(std::span<const Bytes> keys, bool asks_expiry,
                         std::vector<LoadResult>* results);
  MaybeStoreFailure ask_pair(Bytes request, std::vector<std::string>* texts);
  bool sends_parts(const RowChange& change) const;
  Bytes row_key(Bytes key) const { return key.substr(stripped_.size()); }
  void add(std::span<const Bytes> argv) { connection_.add(argv); }
  void add(std::initializer_list<Bytes> argv) { add(std::span(argv.begin(), argv.size())); }
  void add_use();
  void add_whole(const RowWrite& write);
  void add_conditions(const RowWrite& write);
  void add_parts(const RowWrite& write);
  MaybeStoreFailure find_expiries(std::span<RowWrite> writes);
  // Sends the queued requests and reads their replies. The first error reply counts as the failure.
  MaybeStoreFailure exchange();
  // Like exchange(), but an error reply is no failure, and stays among the replies.
  MaybeStoreFailure talk();
  int64_t usual_timeout_ms() const;
  void ask(int64_t timeout_ms, bool selects_map);  // Begins to send the queued requests.
  MaybeStoreFailure select_map();
  MaybeStoreFailure broken(std::string cause) { return connection_.broken(std::move(cause)); }

  StoreProgram& program_;
  const Store& store_;
  const StoreSource& source_;
  const std::string stripped_;  // the prefix of keys that the store does not see
  StoreConnection& connection_;
  const std::vector<ParsedReply>& replies_ = connection_.replies();
  const uint64_t map_id_;
  // The StoreConnection::number() of the socket on which the map was defined, and of the one on
  // which it has fenced. Each is 0 if there is none.
  uint64_t defined_on_ = 0, fenced_on_ = 0;
  RedisStore redis_{{[this](std::span<const Bytes> argv) { add(argv); },
                     [this](std::span<const ParsedReply>* replies) {
                       const MaybeStoreFailure failed = talk();
                       *replies = replies_;
                       return failed;
                     }}};
};

}  // namespace cobnut::store
