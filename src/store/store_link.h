// One connection to a store, and the queries that the server sends on it. Every call waits for the
// answer, except begin_write(). Owner: one thread.
#pragma once

#include <atomic>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "resp/reply_parser.h"
#include "server_state/stores.h"
#include "store/retry_rules.h"
#include "store/store_failure.h"
#include "store/store_program.h"

namespace cobnut::store {

struct RowWrite {
  Bytes key;
  const RowChange* change;
};

struct RowWriteResult {
  MaybeStoreFailure failed;
  bool has_defaults = false;  // the row has got cells that the write did not name
};
struct LoadResult {
  StoreRow row;
  MaybeStoreFailure failed;
};

class StoreLink {
 public:
  // `stops` ends each wait. So does a long silence, but much later than clients give up, since the
  // answer still fills the cache.
  StoreLink(StoreProgram& program, const Store& store, const std::atomic<bool>& stops);
  ~StoreLink() { close(); }
  StoreLink(const StoreLink&) = delete;
  StoreLink& operator=(const StoreLink&) = delete;

  // Keys have the prefix of their map, whether or not the store sees it.
  MaybeStoreFailure ping();
  // Without a failure of the whole, each key has a result. Only HTTP lets some fail.
  MaybeStoreFailure load(std::span<const Bytes> keys, std::vector<LoadResult>* results);
  void begin_write(std::span<const RowWrite> writes, const WriteLimits& limits);
  bool await_answer(int64_t wait_ms);  // true: it has come, or the connection has ended
  // Waits for the answer to begin_write(), unless it has already come.
  MaybeStoreFailure end_write(std::vector<RowWriteResult>* results);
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
  MaybeStoreFailure scan(std::string* cursor, std::vector<std::string>* keys);
  void close();

 private:
  static constexpr ReplyLimits kReplyLimits{
      .bulk_bytes_max = 512 << 20, .elements_max = 1 << 20, .depth_max = 2};  // SCAN has depth 2

  bool sends_parts(const RowChange& change) const;
  Bytes row_key(Bytes key) const { return key.substr(stripped_.size()); }
  void add(std::span<const Bytes> argv);
  void add(std::initializer_list<Bytes> argv) { add(std::span(argv.begin(), argv.size())); }
  void add_whole(const RowWrite& write, int64_t expiry_ms);
  void add_parts(const RowWrite& write, std::optional<int64_t> expiry_ms);
  MaybeStoreFailure expiries_of(std::span<const RowWrite> writes,
                                std::vector<std::optional<int64_t>>* expiries_ms);
  // Sends what was added, and reads its replies. The first error among them is the failure.
  MaybeStoreFailure exchange();
  MaybeStoreFailure talk();  // the same, but it leaves the errors in the replies
  MaybeStoreFailure open();
  int64_t usual_timeout_ms() const;
  void ask(int64_t timeout_ms);  // begins to send what was added
  MaybeStoreFailure prepare(int64_t timeout_ms);
  MaybeStoreFailure transfer(Bytes requests, size_t replies);
  void begin_transfer(std::string requests, size_t replies);
  MaybeStoreFailure end_transfer();
  MaybeStoreFailure transfer_some(int wait_ms);
  MaybeStoreFailure broken(std::string cause);

  StoreProgram& program_;
  const Store& store_;
  const StoreSource& source_;
  const std::string stripped_;  // the prefix that the store does not see
  const std::atomic<bool>& stops_;
  int64_t timeout_ms_ = 0;  // the last timeout that was sent on this connection
  int socket_ = -1;
  bool has_fenced_ = false;  // a connection that has fenced is never replaced silently
  std::string out_, in_;
  size_t added_ = 0;
  std::vector<ParsedReply> replies_;  // views of in_

  struct Transfer {
    std::string requests;
    size_t sent = 0;  // bytes
    size_t replies = 0;
    size_t complete_replies = 0, parsed_bytes = 0;
    ReplyParser parser{kReplyLimits};
    int64_t heard_ms = 0;
    MaybeStoreFailure failed;
  } transfer_;
  struct SentWrite {
    size_t end;  // the index after its last command in the transaction
    bool has_parts;
  };
  std::vector<SentWrite> sent_writes_;
};

}  // namespace cobnut::store
