// One connection to a store, and the questions that the server asks on it. Every call waits for the
// answer. Owner: one thread.
#pragma once

#include <functional>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "config/map_definition.h"
#include "shard/outbox.h"
#include "store/store_program.h"
#include "store/store_reply.h"

namespace cobnut::store {

struct StoreFailure {
  enum class Kind : uint8_t {
    kAway,     // a later try may work. A write may have happened
    kRefused,  // the store does not take a key or a value
    kFenced,   // another server has taken this one's name
  };
  Kind kind;
  std::string cause;
};
using Failed = std::optional<StoreFailure>;  // nothing: it has worked

struct RowWrite {
  Bytes key;
  const RowChange* change;
};

class StoreLink {
 public:
  // `gives_up(silent_ms)` is asked during each wait, and ends it.
  StoreLink(StoreProgram& program, const StoreSource& source, Bytes map_name,
            std::function<bool(int64_t silent_ms)> gives_up);
  ~StoreLink() { close(); }
  StoreLink(const StoreLink&) = delete;
  StoreLink& operator=(const StoreLink&) = delete;

  // Keys have the prefix of their map, whether or not the store sees it.
  Failed ping();
  Failed load(std::span<const Bytes> keys, std::vector<Row>* rows);
  Failed write(std::span<const RowWrite> writes);  // all or none, where the store can
  Failed fence(Bytes name);                        // a store without FENCE passes
  Failed columns(std::optional<std::vector<std::string>>* names);  // nothing: it does not tell
  // Begins and ends with the cursor "0".
  Failed scan(std::string* cursor, std::vector<std::string>* keys);

 private:
  Bytes row_key(Bytes key) const { return key.substr(stripped_.size()); }
  void add(std::span<const Bytes> words);
  void add(std::initializer_list<Bytes> words) { add(std::span(words.begin(), words.size())); }
  void add_write(const RowWrite& write, int64_t expiry_ms);
  Failed kept_expiries(std::span<const RowWrite> writes, std::vector<int64_t>* expiries_ms);
  // Sends what was added, and reads its replies. The first error among them is the failure.
  Failed exchange();
  Failed open();
  Failed transfer(Bytes requests, size_t replies);
  Failed broken(std::string cause);
  void close();

  StoreProgram& program_;
  const StoreSource& source_;
  const std::string stripped_;  // the prefix that the store does not see
  const std::function<bool(int64_t)> gives_up_;
  int socket_ = -1;
  bool has_fenced_ = false;  // on this connection, which then is never replaced without a word
  std::string out_, in_;
  size_t added_ = 0;
  std::vector<StoreReply> replies_;  // views of in_
};

}  // namespace cobnut::store
