// The hash type. A hash has one of two encodings:
//
//   packed       in the entry of the key, with names that hashes share (keyspace/hashes/README.md)
//   MemberTable  once the hash has outgrown its HashLimits
//
// A table is never packed again. Commands read a hash through HashView and change it through
// HashEdit. Both hide the encoding.
//
// Lookups do not find an expired field, as in Redis 7.4, but its bytes stay until the keyspace
// removes it. Only size() still counts it.
//
// Owner: the thread that holds the shard. Any change of the hash invalidates its views.
#pragma once

#include <initializer_list>
#include <optional>
#include <span>

#include "keyspace/hashes/packed_hash.h"
#include "keyspace/keyspace.h"
#include "types/listpack/listpack.h"
#include "types/member_table/member_table.h"

namespace cobnut {

// A field name or a value that was read from a hash. Use its text(), or pass it to
// listpack::reply_bulk().
using HashText = TextOrInteger;

struct HashField {
  HashText field;
  HashText value;
  int64_t deadline_ms = kNoDeadline;  // expiry time, in Unix ms
};

class HashView {
 public:
  // REQUIRES: `entry` holds a hash.
  HashView(const Entry& entry, int64_t now_ms)
      : table_(static_cast<const MemberTable*>(entry.collection())),
        packed_(table_ == nullptr ? entry.bytes().data() : nullptr),
        now_ms_(now_ms) {}
  HashView(const PackedHash& packed, int64_t now_ms, const MemberTable* table = nullptr)
      : table_(table), packed_(packed), now_ms_(now_ms) {}

  size_t size() const {  // includes expired fields, as HLEN does
    return table_ != nullptr ? table_->elements() : packed_.header().fields;
  }
  bool is_packed() const { return table_ == nullptr; }
  // Counts the fields that have not expired. It takes O(n) if some have expired.
  size_t living() const;
  std::optional<HashText> value(Bytes field) const;
  // Returns the field's expiry time, kNoDeadline if it has no TTL, or nullopt if there is no such
  // field.
  std::optional<int64_t> deadline_ms(Bytes field) const;

  // Calls visit(const HashField&) for each field that has not expired.
  template <typename Visit>
  void for_each(const Visit& visit) const {
    if (table_ != nullptr) {
      table_->for_each([&](const TableMember& element) {
        if (element.deadline_ms >= now_ms_) visit(field_of(element));
      });
      return;
    }
    const Layout* const layout = packed_.layout();
    for (FieldCursor fields = packed_.fields(); fields.left > 0;) {
      const PackedField field = fields.next();
      if (field.deadline_ms() >= now_ms_) visit(field_of(field, layout));
    }
  }
  // Visits about `count` fields from `cursor` on, for HSCAN, and returns the next cursor. A
  // packed hash is visited completely, whatever the cursor.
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
  // Returns a uniformly random field, or nullopt if all fields have expired.
  std::optional<HashField> random() const;
  // Like random(), but may also return nullopt if nearly all fields have expired (see
  // types/member_expiry/live_sampler.h).
  std::optional<HashField> try_random() const;

 private:
  static HashField field_of(const TableMember& element) {
    return {{.bytes = element.key}, {.bytes = element.value}, element.deadline_ms};
  }
  [[gnu::always_inline]] static HashField field_of(const PackedField& field, const Layout* layout) {
    return {name_of(field, layout), packed_text::read(field.value), field.deadline_ms()};
  }

  const MemberTable* table_;  // nullptr if the hash is packed
  PackedHash packed_;
  int64_t now_ms_;
};

// The size of a hash, by which its encoding is chosen. It counts the texts as clients see them. The
// packed bytes would not do, because they depend on the layouts that the process has learned.
struct HashSize {
  size_t fields = 0, name_bytes = 0, value_bytes = 0;

  static HashSize of(const PackedHash& hash);  // takes O(n)
  void add(Bytes name, Bytes value) {
    fields++;
    name_bytes += name.size();
    value_bytes += value.size();
  }
};

// Redis turns a listpack into a hashtable above these limits, and OBJECT ENCODING says the same
// here. But a small hash stays packed if it is a "hashtable" only for a long text or a field's TTL.
struct HashLimits {
  size_t fields;
  size_t text_bytes;  // maximum length of a field name or a value

  bool makes_hashtable(Bytes field, Bytes value, int64_t deadline_ms) const {
    return field.size() > text_bytes || value.size() > text_bytes || deadline_ms != kNoDeadline;
  }
  bool may_pack(bool is_hashtable, const HashSize& size) const {
    // Users expect constant time of a hashtable, so these bound its linear searches and moves.
    constexpr size_t kHashtableFieldsMax = 64, kHashtableBytesMax = 4096;
    constexpr size_t kBytesMax = listpack::kBytesMax / 16 * 15;  // DUMP adds lengths
    if (size.fields > fields) return false;
    if (is_hashtable) {
      return size.fields <= kHashtableFieldsMax && size.name_bytes <= kHashtableBytesMax &&
             size.value_bytes <= kHashtableBytesMax;
    }
    return size.fields <= PackedHashHeader::kFieldsMax &&
           size.name_bytes + size.value_bytes <= kBytesMax;
  }
};

// Both return a hash for Keyspace::put().
inline Value hash_value(Bytes packed) {
  return {.type = Type::kHash, .encoding = Encoding::kPackedHash, .bytes = packed};
}
inline Value hash_value(MemberTable* table) {
  return {.type = Type::kHash, .encoding = Encoding::kHashtable, .collection = table};
}

// Copies all fields into a table, including those that have expired. The caller owns the table.
MemberTable* new_table_of(const PackedHash& hash, CollectionHeap& heap);

// Makes one command's changes to a hash, in place. The command must call committed() after its last
// change.
class HashEdit {
 public:
  // `found` is the result of Keyspace::edit(key). It holds a hash, or is empty if the key is
  // missing.
  HashEdit(Keyspace& keyspace, int db, const Key& key, Found found, const HashLimits& limits)
      : keyspace_(keyspace),
        key_(key),
        found_(found),
        table_(found ? static_cast<MemberTable*>(found->collection()) : nullptr),
        blob_(found && table_ == nullptr ? found.blob() : std::span<char>()),
        limits_(limits),
        db_(db) {}
  ~HashEdit();
  HashEdit(const HashEdit&) = delete;
  HashEdit& operator=(const HashEdit&) = delete;

  // Returns true if the hash exists, even if all its fields have expired.
  bool there() const { return found_ || table_ != nullptr; }
  std::optional<HashText> value(Bytes field) const;
  std::optional<int64_t> deadline_ms(Bytes field) const;

  enum class Set : uint8_t { kAdded, kUpdated, kNoMemory };
  static constexpr int64_t kKeepDeadline = -1;
  // Sets a field. After kNoMemory, nothing has changed. No argument may point into the hash.
  Set set(Bytes field, Bytes value, int64_t deadline_ms = kNoDeadline);
  // Creates the hash from alternating fields and values, with one insert into the keyspace. Returns
  // nullopt, and changes nothing, if a small hash would get a field twice.
  // REQUIRES: !there().
  std::optional<Set> create(std::span<const Bytes> pairs, Event event, size_t* added);
  // Announces that a command will set `fields` fields. Redis chooses the encoding by that number,
  // even if some of the fields are duplicates.
  void named(size_t fields) {
    // Stays packed if memory runs out.
    if (fields > limits_.fields) static_cast<void>(promote());
  }
  // Sets a field's expiry time. Returns false if memory runs out. REQUIRES: the field exists.
  bool set_deadline(Bytes field, int64_t deadline_ms);
  // Removes a field, and returns whether it existed. An expired field counts as missing, and is
  // left for the keyspace to remove.
  bool erase(Bytes field);
  bool expire(Bytes field);  // like erase(), for a field that was given a time in the past

  // Ends the change, and announces the events in order. It stores a new table, removes an empty
  // hash, and schedules the expiry of fields. Returns false if there is no memory to store the
  // table or to schedule the expiry.
  [[nodiscard]] bool committed(std::initializer_list<Event> events);
  [[nodiscard]] bool committed(Event event) { return committed({event}); }

 private:
  HashView view() const { return {PackedHash(blob_.data()), keyspace_.now_ms(), table_}; }
  MemberLocation find(Bytes field) const { return table_->find(field); }
  bool is_expired(const MemberLocation& location) const {
    return (*location).deadline_ms < keyspace_.now_ms();
  }
  bool promote();
  bool store_table(Event event);
  Set set_in_table(Bytes field, Bytes value, int64_t deadline_ms);

  // -- defined in hash_edit_packed.cc
  // These return nullopt, and change nothing, if the hash has to become a table.
  std::optional<Set> set_first_packed(Bytes field, Bytes value, int64_t deadline_ms);
  std::optional<Set> set_packed(Bytes field, Bytes value, int64_t deadline_ms);
  bool stays_packed(bool is_hashtable, const PackedField& old, Bytes field, Bytes value) const;
  bool may_have_deadline() const;  // true if the hash stays packed when a field gets a TTL
  bool append_packed(const PackedField& absent, Bytes field, const HashText& value,
                     int64_t deadline_ms);
  bool set_packed_deadline(Bytes field, int64_t deadline_ms);
  bool erase_packed(Bytes field);
  void note_own_name(Bytes field);
  void finish_packed();
  char* splice(const char* begin, const char* end, size_t bytes, int64_t deadline_ms);
  bool resize(size_t bytes);

  Keyspace& keyspace_;
  const Key& key_;
  Found found_;
  MemberTable* table_;    // nullptr if the hash is packed or does not exist
  std::span<char> blob_;  // the bytes of a packed hash
  const HashLimits limits_;
  const int db_;
  bool new_table_ = false;          // table_ is not yet stored in the keyspace
  bool armed_ = false;              // some field got a TTL, so committed() must schedule its expiry
  bool has_lost_deadline_ = false;  // a field of the packed hash has lost its TTL
  bool seeks_layout_ = false;       // committed() must look for a better layout
};

}  // namespace cobnut
