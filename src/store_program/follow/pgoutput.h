// Turns the messages of pgoutput, in version 2 of its protocol, into the changed keys of committed
// transactions. PostgreSQL's manual has them as "Logical Replication Message Formats". No I/O.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <set>
#include <string>
#include <unordered_map>
#include <utility>
#include <vector>

#include "base/result.h"
#include "store_program/follow/changes.h"
#include "store_program/follow/wire_reader.h"
#include "store_program/follow/xid_snapshot.h"

namespace cobnut::store_program {

struct PublishedColumn {
  // How PostgreSQL's text of a value differs from the key.
  enum Spelling : uint8_t { kSame, kPadded, kHex, kDecimal, kTime, kZonedTime };
  std::string name;
  Spelling spelling = kSame;
  std::string type_sql = {};
};
// The columns in which a row names a key. Without any, a change of the row covers all keys.
struct PublishedKey {
  std::vector<PublishedColumn> columns;
  PathId path = kNoPath;  // with a path, the columns have the values for its lookup
};
struct FollowedRelation {
  std::vector<PublishedKey> keys;
  bool has_rows = false;  // it is not partitioned, so its replica identity counts
};
using FollowedRelations = std::map<uint32_t, FollowedRelation>;  // by OID
using FollowerId = uint64_t;

constexpr size_t kPushedKeyBytesMax = 64 * 1024;  // a longer key covers all keys

// Appends PostgreSQL's text of one column to a key. A row has no key if a part before the last one
// contains the separator.
enum class KeyPartOutcome : uint8_t { kAdded, kNoKey, kMalformed };
KeyPartOutcome append_key_part(std::string& key, Bytes text, PublishedColumn::Spelling spelling,
                               bool is_last);

// It parses each message once, for any number of followers.
class PgoutputReader {
 public:
  // The limits hold for each follower, over all of its unreported transactions.
  explicit PgoutputReader(BufferedLimits limits = {}) : limits_(limits) {}

  // For a database whose text is not UTF-8. The function appends a key or a name, or fails.
  using AppendText = std::function<bool(Bytes text, std::string& utf8)>;
  void convert_with(AppendText append) { append_text_ = std::move(append); }

  // The follower gets the changes of these relations from the next message on.
  void follow(FollowerId id, const FollowedRelations& followed);
  void forget(FollowerId id);
  // Whether one of its tables has changed while the replica identity lacked the key, since the last
  // call.
  bool take_missed_keys(FollowerId id) {
    return std::exchange(followers_.at(id).has_missed_keys, false);
  }
  // Whether any change of the relation has been read.
  bool has_seen(uint32_t oid) const { return relations_.contains(oid); }

  // After a failure the reader is of no further use.
  Status read(Bytes message);

  // Whether another stream may go on from here, which sends each open transaction from its start.
  bool is_between_transactions() const { return open_.empty() && !is_in_block_; }
  bool has_commits() const { return !commits_.empty(); }
  // Reports the committed transactions that the snapshot shows, and forgets them.
  void take_commits(const XidSnapshot& snapshot,
                    const std::function<void(FollowerId, const Changes&)>& report);

  // A marker is the content of a logical message.
  void await_marker(const std::string& marker) { markers_.insert(marker); }
  bool awaits_marker(const std::string& marker) const { return markers_.contains(marker); }
  size_t awaited_markers() const { return markers_.size(); }

 private:
  struct Cell {
    char kind;  // 't' for text, 'n' for NULL, 'u' for a TOASTed value that has not changed
    Bytes text;
  };
  using Tuple = std::vector<Cell>;
  struct KeyPart {
    size_t position;  // the index in a tuple; out of range if the relation lacks the column
    PublishedColumn::Spelling spelling;
  };
  struct KeyLayout {
    FollowerId follower;
    PathId path;
    std::vector<KeyPart> parts;
  };
  // PostgreSQL describes a relation only once, so the reader keeps it for later followers.
  struct Relation {
    std::vector<std::string> columns;
    std::vector<KeyLayout> layouts;
  };
  struct Follower {
    FollowedRelations followed;
    size_t buffered_keys = 0, buffered_bytes = 0;
    bool has_missed_keys = false;
  };
  using ChangesByFollower = std::map<FollowerId, Changes>;

  void read_boundary(char kind, WireReader& in);
  void read_relation(WireReader& in);
  void read_row(WireReader& in);
  void read_truncate(WireReader& in);
  void read_marker(WireReader& in);
  static void read_tuple(WireReader& in, Tuple& tuple);
  static void add_layouts(FollowerId id, const FollowedRelation& followed, Relation& relation);
  void remove_layouts(FollowerId id);
  bool add_key(const KeyLayout& layout, const Tuple& tuple, Changes& changes);
  bool convert(Bytes& text);
  void cover_all(FollowerId id);
  void release(FollowerId id, const Changes& changes);

  const BufferedLimits limits_;
  AppendText append_text_;
  std::map<FollowerId, Follower> followers_;
  std::unordered_map<uint32_t, Relation> relations_;  // by OID
  std::set<std::string> markers_;

  uint32_t xid_ = 0;          // the next change belongs to this transaction
  bool is_in_block_ = false;  // a large transaction is being streamed before its end
  std::unordered_map<uint32_t, ChangesByFollower> open_;  // by xid
  std::vector<std::pair<uint32_t, ChangesByFollower>> commits_;

  // These belong to the current message, and are members to save allocations.
  Tuple old_, new_;
  std::string key_, converted_;
};

}  // namespace cobnut::store_program
