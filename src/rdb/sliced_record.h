// The record of a key with a large hash, set or sorted set, made in slices while clients go on
// writing. Together the slices are an ordinary record of the key as it was when this object was
// made. The members that it had then are *old*. One that is inserted or updated later is *new*.
//
//   U1  The name, the expiry and the number of members are noted at once. From then on the record
//       refers only to the collection, so the entry may move, be renamed or go.
//   U2  The collection tells the record before each change to a member, expiry included.
//   U3  Each old member is written once. The walk writes it, unless it changes first. Then it is
//       put aside, and follows the members of the walk.
//   U4  No new member is written. The record keeps the names of those that the walk may meet.
//   U5  A collection that loses its key stays intact until the walk has ended.
//   U6  Before a collection moves to another shard, all that is left of it is put aside at once.
//   U7  All that the record keeps by U1 and U3 to U6 is charged. Taking its slices frees all of
//       that, and waits for nothing.
//
// Owner: the thread that holds the shard in which the key was.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <list>
#include <map>
#include <memory>
#include <optional>
#include <string>

#include "keyspace/keyspace.h"
#include "keyspace/values/member_observer.h"
#include "rdb/key_records.h"
#include "rdb/member_form.h"
#include "rdb/member_walk.h"

namespace cobnut::rdb {

class SlicedRecord final : private MemberObserver {
 public:
  // Whether the value is large, and can be copied in slices. O(1).
  static bool suits(const Entry& entry, Keyspace& home);

  // Is told by how many bytes the memory that the record keeps has grown or shrunk.
  using Charge = std::function<void(int64_t bytes)>;
  // Members that have expired at `now_ms` are left out. If all have, the only slice is empty.
  // REQUIRES: suits().
  SlicedRecord(Bytes key, const Entry& entry, const Keyspace& home, int64_t now_ms,
               const FileForm& form, Charge charge);
  // It needs no shard. REQUIRES: the last slice was taken, or abandon() was called.
  ~SlicedRecord() override { ASSERT(collection_ == nullptr && charged_bytes_ == 0); }
  SlicedRecord(const SlicedRecord&) = delete;
  SlicedRecord& operator=(const SlicedRecord&) = delete;

  // Makes the next slice in about so many microseconds. All but the last are is_cut().
  // REQUIRES: `slice` is empty.
  void take_slice(int64_t budget_us, KeyRecords* slice);
  void abandon();

 private:
  void before_insert(Bytes name) override;
  void before_erase(const MemberView& member) override;
  void on_discard() override;
  void before_move() override;

  bool is_new(Bytes name) const;
  bool is_wanted(const MemberView& member) const;
  void write(KeyRecords& to, const MemberView& member);
  void step(KeyRecords& to);
  void put_aside(const std::function<void(KeyRecords&)>& fill);
  void leave_collection();
  void forget_names();
  void add_charge(size_t bytes);
  void drop_charge(size_t bytes);

  const FileForm file_form_;
  const int64_t now_ms_;
  const Charge charge_;
  std::unique_ptr<MemberWalk> walk_;
  const size_t members_;  // how many the record has in all
  size_t written_ = 0;    // members that are in a slice, or put aside
  size_t step_members_ = 1;
  MemberForm member_form_;
  Collection* collection_ = nullptr;  // while it is observed

  std::optional<KeyRecords> head_;   // U1
  std::list<KeyRecords> put_aside_;  // U3, in pieces, so that no large buffer is copied
  // U4, by their hashes. A hash table would hold the shard for long when it grows.
  std::multimap<uint64_t, std::string> new_names_;
  size_t discarded_bytes_ = 0;  // U5
  size_t charged_bytes_ = 0;
};

}  // namespace cobnut::rdb
