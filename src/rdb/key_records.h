// Keys as a dump.rdb has them, one after another. They are made while shards are held, and
// written to the file later. So long texts are compressed then: a text of 50 MB takes half a
// second. Owner: one thread at a time.
#pragma once

#include <cstdint>

#include "keyspace/keyspace.h"
#include "rdb/writer.h"

namespace cobnut::rdb {

// How a key is used, as files keep it over a restart. Keyspace::set_access_history() takes it back.
// How often if the policy is *-lfu, else how long ago. REQUIRES: the key's shard is held.
AccessHistory use_of(const Keyspace& keyspace, const Entry& entry);

struct FileForm {
  bool compressed = true;
  bool summed = true;
  bool uses = false;  // the file has use_of() for each key
  Deadlines deadlines = Deadlines::kAll;
  listpack::Backlen backlen = listpack::Backlen::kWide;
  // What the file begins with, of kFileHeaderBytes. Empty: "REDIS" and the version that its reader
  // needs, which is known only at the end.
  Bytes header;
  Losses refused_losses = 0;  // The file fails before a key that would have one of these.
};

class KeyRecords {
 public:
  static constexpr size_t kBytesMax = 256 << 10;  // from here on a snapshot begins other records

  explicit KeyRecords(const FileForm& form)
      : uses_(form.uses),
        out_(form.compressed ? LongTexts::kLeft : LongTexts::kPlain, form.deadlines, form.backlen) {
  }

  // Nothing is added if all members of the value have expired. REQUIRES: the entry is no stub.
  void add(Bytes key, const Entry& entry, const Keyspace& home, int64_t now_ms);
  void add(Bytes key, const Entry& entry, const AccessHistory& use,
           int64_t now_ms);  // needs no shard
  void clear() {
    out_.clear();
    keys_ = 0;
    is_cut_ = false;
  }

  size_t size() const { return out_.written().size(); }  // bytes, about
  uint64_t keys() const { return keys_; }
  // They end inside a key, whose next slice must follow them in the file (sliced_record.h). That
  // key counts with its last slice.
  bool is_cut() const { return is_cut_; }
  Losses losses() const { return out_.losses(); }
  uint16_t version() const { return out_.version(); }  // the lowest that can read these records
  void write_to(Writer& out) const;  // with its long texts compressed, if they are to be

 private:
  friend class SlicedBlocks;
  friend class SlicedMembers;

  void begin_key(Bytes key, const Entry& entry, const AccessHistory& use);

  bool uses_;
  bool is_cut_ = false;
  Writer out_;
  uint64_t keys_ = 0;
};

}  // namespace cobnut::rdb
