// The queries that the server sends to the store of one map. The links of several maps may share a
// connection. Every call waits for the answer, except begin_write(). Owner: one thread.
#pragma once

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

namespace cobnut::store {

class StoreLink;

struct RowWrite {
  StoreLink* link;
  Bytes key;
  const RowChange* change;
  // The key's last write in the same transaction, if nothing else can have changed the row since.
  const RowChange* before = nullptr;

  // begin_write() sets these.
  std::optional<int64_t> expiry_ms;  // nothing: the row keeps its own
  bool has_parts = false;
  size_t commands = 0;
};

// All its links share a connection.
struct WriteTransaction {
  std::vector<RowWrite> writes;
  std::vector<std::pair<StoreLink*, Bytes>> kept;  // keys whose rows no delete may destroy (O15)
  bool may_reorder = false;                        // a refused write may wait for the later ones
  WriteLimits limits;
};

struct RowWriteResult {
  struct Cell {
    std::string field;
    std::optional<std::string> value;
  };
  MaybeStoreFailure failed;
  bool has_defaults = false;  // the row has got cells that the write did not name
  std::vector<Cell> changed;  // what the row has in place of the values that it has built on
};

class StoreLink {
 public:
  // `map_id` names the map on a shared connection. 0: the connection serves no other.
  StoreLink(StoreProgram& program, const Store& store, StoreConnection& connection,
            uint64_t map_id = 0);
  StoreLink(const StoreLink&) = delete;
  StoreLink& operator=(const StoreLink&) = delete;

  // Keys have the prefix of their map, whether or not the store sees it.
  MaybeStoreFailure ping();
  // Without a failure of the whole, each key has a result. Only HTTP lets some fail.
  MaybeStoreFailure load(std::span<const Bytes> keys, std::vector<LoadResult>* results);
  // REQUIRES: each link of the transaction holds its name.
  void begin_write(WriteTransaction& transaction);
  // Waits for the answer to begin_write(), unless it has already come. After kChanged nothing is
  // stored, and the results say why.
  MaybeStoreFailure end_write(std::span<const RowWrite> writes,
                              std::vector<RowWriteResult>* results);
  MaybeStoreFailure fence(Bytes name, Bytes owner);  // a store without FENCE passes
  // Who has had the name since this owner.
  enum class Claim : uint8_t { kKept, kFree, kUsed };
  bool knows_claims() const { return source_.is_sql(); }
  MaybeStoreFailure claim(Bytes name, Bytes owner, Claim* claim);  // REQUIRES: knows_claims()
  MaybeStoreFailure join(Bytes name, Bytes owner);  // beside the link that has the name
  MaybeStoreFailure columns(
      std::optional<std::vector<std::string>>* names);  // nothing: it does not tell
  MaybeStoreFailure catalog(TableCatalog* catalog);     // REQUIRES: knows_claims()
  // Begins and ends with the cursor "0".
  MaybeStoreFailure scan(std::string* cursor, size_t count, std::vector<std::string>* keys);
  bool has_lost_name() const { return fenced_on_ != 0 && fenced_on_ != connection_.number(); }
  void forget_name() { fenced_on_ = 0; }
  void release();  // The map leaves a shared connection.

 private:
  bool sends_parts(const RowChange& change) const;
  Bytes row_key(Bytes key) const { return key.substr(stripped_.size()); }
  void add(std::span<const Bytes> argv) { connection_.add(argv); }
  void add(std::initializer_list<Bytes> argv) { add(std::span(argv.begin(), argv.size())); }
  void add_use();
  void add_whole(const RowWrite& write);
  void add_conditions(const RowWrite& write);
  void add_parts(const RowWrite& write);
  MaybeStoreFailure find_expiries(std::span<RowWrite> writes);
  // Sends what was added, and reads its replies. The first error among them is the failure.
  MaybeStoreFailure exchange();
  MaybeStoreFailure talk();  // the same, but it leaves the errors in the replies
  int64_t usual_timeout_ms() const;
  void ask(int64_t timeout_ms, bool selects_map);  // begins to send what was added
  MaybeStoreFailure select_map();
  MaybeStoreFailure broken(std::string cause) { return connection_.broken(std::move(cause)); }

  StoreProgram& program_;
  const Store& store_;
  const StoreSource& source_;
  const std::string stripped_;  // the prefix that the store does not see
  StoreConnection& connection_;
  const std::vector<ParsedReply>& replies_ = connection_.replies();
  const uint64_t map_id_;
  uint64_t defined_on_ = 0, fenced_on_ = 0;  // numbers of the connection; 0: none
  RedisStore redis_{{[this](std::span<const Bytes> argv) { add(argv); },
                     [this](std::span<const ParsedReply>* replies) {
                       const MaybeStoreFailure failed = talk();
                       *replies = replies_;
                       return failed;
                     }}};
};

}  // namespace cobnut::store
