// Hashes. A hash has one of two forms:
//
//   listpack     field, value, field, value ..., in the entry of the key, while the hash is small
//                (options hash-max-listpack-*)
//   MemberTable  for all others, and as soon as a field has a deadline
//
// It never goes back to the smaller form. Commands read a hash through HashView and change it
// through HashEdit. Neither shows the form.
//
// A field that has expired is not found any more, as in Redis 7.4, but its bytes stay until the
// keyspace removes it. Only size() still counts it.
//
// Owner: the thread that holds the shard. Views are void after the next change.
#pragma once

#include <initializer_list>
#include <optional>
#include <span>

#include "keyspace/keyspace.h"
#include "types/listpack/listpack.h"
#include "types/member_table/member_table.h"

namespace cobnut {

// A field or a value as it is read; `text()` and listpack::reply_bulk() take it.
using HashText = listpack::Value;

struct HashField {
  HashText field;
  HashText value;
  int64_t deadline_ms = kNoDeadline;  // Unix ms
};

class HashView {
 public:
  // `entry` holds a hash.
  HashView(const Entry& entry, int64_t now_ms)
      : table_(static_cast<const MemberTable*>(entry.collection())),
        pack_(table_ == nullptr ? entry.bytes() : Bytes()),
        now_ms_(now_ms) {}

  size_t size() const {  // HLEN: it includes expired fields
    return table_ != nullptr ? table_->elements() : listpack::View(pack_).count() / 2;
  }
  bool is_packed() const { return table_ == nullptr; }  // a listpack
  size_t living() const;                                // without them; O(n) when some have expired
  std::optional<HashText> value(Bytes field) const;
  // kNoDeadline: it has none. Nothing: there is no such field.
  std::optional<int64_t> deadline_ms(Bytes field) const;

  template <typename Visit>  // (const HashField&), all fields that have not expired
  void for_each(const Visit& visit) const {
    if (table_ != nullptr) {
      table_->for_each([&](const TableMember& element) {
        if (element.deadline_ms >= now_ms_) visit(field_of(element));
      });
      return;
    }
    const listpack::View view(pack_);
    for (size_t at = view.first(); at != view.end();) {
      HashField field;
      field.field = view.read(&at);
      field.value = view.read(&at);
      visit(field);
    }
  }
  // SCAN: about `count` fields from the cursor on; returns the next one. A listpack is visited
  // whole, whatever the cursor.
  template <typename Visit>
  uint64_t scan(uint64_t cursor, size_t count, const Visit& visit) const {
    if (table_ == nullptr) {
      for_each(visit);
      return 0;
    }
    return table_->scan(cursor, count, [&](const TableMember& element) {
      if (element.deadline_ms >= now_ms_) visit(field_of(element));
    });
  }
  // One at random, each with the same probability. Nothing: all have expired, or, for the second,
  // nearly all (types/member_expiry/live_sampler.h).
  std::optional<HashField> random() const;
  std::optional<HashField> try_random() const;

 private:
  static HashField field_of(const TableMember& element) {
    HashField field;
    field.field.bytes = element.key;
    field.value.bytes = element.value;
    field.deadline_ms = element.deadline_ms;
    return field;
  }

  const MemberTable* table_;  // nullptr: pack_
  Bytes pack_;
  int64_t now_ms_;
};

// When a hash leaves its listpack.
struct HashLimits {
  size_t fields;
  size_t text_bytes;  // of a field or a value
};

// The changes that one command makes to a hash, in place. After the last change the command must
// call committed(), which tells the keyspace, stores a new table, removes an empty hash and arms
// the wheel.
class HashEdit {
 public:
  // `found` is what edit(key) returned: a hash or nothing.
  HashEdit(Keyspace& keyspace, int db, const Key& key, Found found, const HashLimits& limits)
      : keyspace_(keyspace),
        key_(key),
        found_(found),
        table_(found ? static_cast<MemberTable*>(found->collection()) : nullptr),
        limits_(limits),
        db_(db) {}
  ~HashEdit();
  HashEdit(const HashEdit&) = delete;
  HashEdit& operator=(const HashEdit&) = delete;

  bool there() const { return found_ || table_ != nullptr; }  // perhaps with expired fields only
  HashView view() const {                                     // REQUIRES: there(), nothing pending
    return HashView(*found_.entry, keyspace_.now_ms());
  }
  std::optional<HashText> value(Bytes field) const;
  std::optional<int64_t> deadline_ms(Bytes field) const;

  enum class Set : uint8_t { kAdded, kUpdated, kNoMemory };
  static constexpr int64_t kKeepDeadline = -1;
  // No argument may be a view into the hash. kNoMemory: nothing changed.
  Set set(Bytes field, Bytes value, int64_t deadline_ms = kNoDeadline);
  // A hash of these fields and values, in turn, by one insert. REQUIRES: !there(). Nothing: they
  // are too many; nothing changed.
  std::optional<Set> create(std::span<const Bytes> pairs, Event event, size_t* added);
  // A command is about to set so many fields. Redis chooses the encoding by that, even if some are
  // the same.
  void named(size_t fields) {
    if (fields > limits_.fields) static_cast<void>(promote());  // without memory it stays a pack
  }
  bool set_deadline(Bytes field, int64_t deadline_ms);  // REQUIRES: it is there. False: no memory
  bool erase(Bytes field);  // whether it was there; an expired one is left to be reaped

  // The events of what was done, in turn. False: no memory; only a new hash, or the wheel, needs
  // some.
  [[nodiscard]] bool committed(std::initializer_list<Event> events);
  [[nodiscard]] bool committed(Event event) { return committed({event}); }

 private:
  MemberLocation find(Bytes field) const { return table_->find(field); }
  bool is_expired(const MemberLocation& location) const {
    return (*location).deadline_ms < keyspace_.now_ms();
  }
  bool promote();
  Set create_table(std::span<const Bytes> pairs, Event event, size_t* added);
  bool store_table(Event event);
  Set set_in_pack(Bytes field, Bytes value);
  Set set_in_table(Bytes field, Bytes value, int64_t deadline_ms);

  Keyspace& keyspace_;
  const Key& key_;
  Found found_;
  MemberTable* table_;  // nullptr: a listpack, or nothing
  const HashLimits limits_;
  const int db_;
  bool new_table_ = false;  // no entry holds table_ yet
  bool armed_ = false;      // a deadline was set
};

}  // namespace cobnut
