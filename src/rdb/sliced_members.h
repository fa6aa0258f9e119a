// The SlicedRecord of a large hash, set or sorted set. The members that it had when this object was
// made are *old*. One that is inserted or updated later is *new*.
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
#include "rdb/sliced_record.h"

namespace cobnut::rdb {

class MemberWalk;

class SlicedMembers final : public SlicedRecord, private MemberObserver {
 public:
  SlicedMembers(Bytes key, const Entry& entry, const Keyspace& home, int64_t now_ms,
                const FileForm& form, Charge charge);
  ~SlicedMembers() override;

  void take_slice(int64_t budget_us, KeyRecords* slice) override;
  void abandon() override;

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
