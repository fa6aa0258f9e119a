// Turns the messages of pgoutput, in version 2 of its protocol, into the changed keys of committed
// transactions. PostgreSQL's manual has them as "Logical Replication Message Formats". No I/O.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <unordered_map>
#include <vector>

#include "base/result.h"
#include "store_program/follow/changes.h"
#include "store_program/follow/wire_reader.h"

namespace cobnut::store_program {

struct PublishedColumn {
  // How PostgreSQL's text of a value differs from the key.
  enum Spelling : uint8_t { kSame, kPadded, kHex };
  std::string name;
  Spelling spelling = kSame;
};
// The columns in which a row names a key. Without any, a change of the row covers all keys.
using PublishedKey = std::vector<PublishedColumn>;
using FollowedRelations = std::map<uint32_t, std::vector<PublishedKey>>;  // by OID

// These hold for all unreported transactions together. The one that exceeds them covers all keys.
struct HeldLimits {
  size_t keys_max = 1'000'000;
  size_t bytes_max = 64 << 20;
};

class PgoutputReader {
 public:
  explicit PgoutputReader(FollowedRelations followed, HeldLimits limits = {})
      : followed_(std::move(followed)), limits_(limits) {}

  // After a failure the reader is of no further use.
  Status read(Bytes message);

  bool has_commits() const { return !commits_.empty(); }
  // Offers each committed transaction, and forgets those for which `takes` returns true.
  void offer_commits(const std::function<bool(uint32_t xid, const Changes&)>& takes);

  // A marker is the content of a logical message.
  void await_marker(std::string marker) { marker_ = std::move(marker); }
  bool awaits_marker() const { return !marker_.empty(); }

 private:
  struct Cell {
    char kind;  // 't' for text, 'n' for NULL, 'u' for a TOASTed value that has not changed
    Bytes text;
  };
  using Tuple = std::vector<Cell>;
  struct KeyPart {
    size_t position;  // in a tuple; beyond it if the relation lacks the column
    PublishedColumn::Spelling spelling;
  };
  using KeyLayout = std::vector<KeyPart>;

  void read_boundary(char kind, WireReader& in);
  void read_relation(WireReader& in);
  void read_row(WireReader& in);
  void read_truncate(WireReader& in);
  void read_marker(WireReader& in);
  static void read_tuple(WireReader& in, Tuple& tuple);
  void add_key(const KeyLayout& layout, const Tuple& tuple, Changes& changes);
  void cover_all(Changes& changes);
  void release(const Changes& changes);

  const FollowedRelations followed_;
  const HeldLimits limits_;
  std::unordered_map<uint32_t, std::vector<KeyLayout>> layouts_;  // by OID
  std::string marker_;

  uint32_t xid_ = 0;          // to which the next change belongs
  bool is_in_block_ = false;  // of a large transaction, which is streamed before it ends
  std::unordered_map<uint32_t, Changes> open_;  // by xid
  std::vector<std::pair<uint32_t, Changes>> commits_;
  size_t held_keys_ = 0, held_bytes_ = 0;

  // These belong to the current message, and are members to save allocations.
  Tuple old_, new_;
  std::string key_;
};

}  // namespace cobnut::store_program
