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
#include "server_state/store.h"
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
  // The key's previous write in this transaction, or nullptr if the row may have changed since. If
  // `before` has just set a field, this write need not ask the store to check that field's value.
  const RowChange* before = nullptr;

  // begin_write() sets the remaining fields.
  std::optional<int64_t> expiry_ms;  // It is empty if the row keeps its own expiry.
  bool has_parts = false;            // whether a PUT command sends only the changed columns
  size_t commands = 0;               // how many replies within EXEC belong to this write
};

// The writes of one batch. All their links share a connection.
struct WriteTransaction {
  std::vector<RowWrite> writes;
  // Keys whose rows must survive: the store refuses the transaction if a delete cascades to one of
  // these rows (O15).
  std::vector<std::pair<StoreLink*, std::string>> kept;
  // It is set if the store cannot check that the rows in `kept` survive the deletes. The
  // transaction is then not sent, and fails with this error.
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
  // The row's actual values where the write expected others, such as 10 for an INCR from 5 (O19).
  std::vector<Cell> changed;
};

struct DatabaseClock {
  std::string database;  // an id of the database server, which changes with a database failover
  int64_t unix_ms = 0;
};

// The rows that a scan has skipped, because they have no usable key.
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
  // Loads the rows of `keys`, with one result for each key, unless the whole query fails. In all
  // methods of this class, keys include their map's prefix, even if the store never sees it.
  MaybeStoreFailure load(std::span<const Bytes> keys, std::vector<LoadResult>* results);
  // Sends the transaction, and does not wait for its answer. REQUIRES: each write's link holds its
  // map's writer lock in the store.
  void begin_write(WriteTransaction& transaction);
  // Waits for the answer to begin_write(), unless it has already come. If it returns kChanged,
  // nothing was stored, and the results name the cells that have changed.
  MaybeStoreFailure end_write(std::span<const RowWrite> writes,
                              std::vector<RowWriteResult>* results);
  // Takes the writer lock `name` by force. That disconnects the previous holder, so none of its
  // batches can commit later (O7). A store without the command FENCE only has to answer a ping.
  MaybeStoreFailure fence(Bytes name, Bytes owner);
  // Says who held the writer lock last: this owner (kKept), nobody that the store knows of (kFree),
  // or another owner (kUsed).
  enum class Claim : uint8_t { kKept, kFree, kUsed };
  bool knows_claims() const { return source_.is_sql(); }
  // Takes the writer lock `name` unless another server holds it. REQUIRES: knows_claims()
  MaybeStoreFailure claim(Bytes name, Bytes owner, Claim* claim);
  // Lets this link share the writer lock that another link of this server holds.
  MaybeStoreFailure join(Bytes name, Bytes owner);
  // Reads the names of the table's columns. It leaves `names` alone if the store does not tell
  // them.
  MaybeStoreFailure columns(std::optional<std::vector<std::string>>* names);
  // Reads the encoded column types. With `is_cached`, the store does not ask the database, and
  // returns the types that it saw during this link's last request.
  // REQUIRES: Store::has_typed_columns()
  MaybeStoreFailure types(bool is_cached, std::string* encoded);
  MaybeStoreFailure catalog(TableCatalog* catalog);  // REQUIRES: knows_claims()
  // inspect_writers() and adopt() set `flaw` to a warning if the SQL table cobnut_writers cannot be
  // used, and otherwise clear it. REQUIRES: knows_claims()
  MaybeStoreFailure inspect_writers(std::string* flaw);
  // The SQL table cobnut_writers has one row for each session of the writer `name`. This assigns
  // those rows to `owner`. `ids` gets the id of each session's last committed batch. A missing row
  // is created with `new_id`.
  MaybeStoreFailure adopt(Bytes name, Bytes owner, Bytes new_id,
                          std::array<std::string, kWriterSessions>* ids, std::string* flaw);
  // Reads one page of the table's keys. A scan begins and ends with the cursor "0". A SQL store
  // also counts its rows without a usable key in `keyless`, if that is given.
  MaybeStoreFailure scan(std::string* cursor, size_t count, std::vector<std::string>* keys,
                         KeylessRows* keyless = nullptr);
  MaybeStoreFailure clock(DatabaseClock* clock);  // REQUIRES: knows_claims()
  // Asks how a mirror (a full copy of the table) can learn of changed rows. `cause` gets the
  // store's reason for choosing that method.
  MaybeStoreFailure method(MirrorMethod* method, std::string* cause);
  // Returns true if the connection on which this link took the writer lock is gone.
  bool has_lost_name() const { return fenced_on_ != 0 && fenced_on_ != connection_.number(); }
  void forget_name() { fenced_on_ = 0; }
  void release();  // Tells the store on a shared connection to unlock and forget this map.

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
  const std::string stripped_;  // the prefix that is cut off each key before it is sent
  StoreConnection& connection_;
  const std::vector<ParsedReply>& replies_ = connection_.replies();
  const uint64_t map_id_;
  // These identify sockets by their StoreConnection::number(), or are 0. The map's settings were
  // sent on the socket defined_on_, and its writer lock was taken on the socket fenced_on_.
  uint64_t defined_on_ = 0, fenced_on_ = 0;
  RedisStore redis_{{[this](std::span<const Bytes> argv) { add(argv); },
                     [this](std::span<const ParsedReply>* replies) {
                       const MaybeStoreFailure failed = talk();
                       *replies = replies_;
                       return failed;
                     }}};
};

}  // namespace cobnut::store
