// Values in the serialized form of Redis, which DUMP returns and RESTORE takes. Each type has a
// file X_codec.cc, with functions that save, load and digest it, and a row in the table of
// codec.cc.
//
// A value may arrive in another encoding than this server would use. It is stored as if its
// elements had been added one by one, by this server's options. If the encoding is the right one,
// the bytes are checked and stored as they are. Values are written in forms that every server since
// Redis 7.0 reads. Owner: the thread that holds the value's shard.
#pragma once

#include <optional>
#include <span>
#include <string>

#include "config/options.h"
#include "keyspace/keyspace.h"
#include "rdb/digest.h"
#include "rdb/reader.h"
#include "rdb/writer.h"

namespace cobnut::rdb {

// A value that was read, in the form in which Keyspace::put() takes it.
class Loaded {
 public:
  explicit Loaded(Keyspace& home) : keyspace(home) {}
  // A list or a stream is compressed while it is read, if this key asks for that. Its loader then
  // calls Reader::forget_read() after each block, so the caller must keep no view of earlier bytes.
  Loaded(Keyspace& home, int db, Bytes key)
      : keyspace(home), plain_depths(home.plain_depths(db, key)) {}
  ~Loaded();
  Loaded(const Loaded&) = delete;
  Loaded& operator=(const Loaded&) = delete;
  void stored() { value.collection = nullptr; }  // put() has taken it
  // What load() returns for a collection without elements. The reader is at its end then.
  bool nothing() {
    empty = true;
    return false;
  }

  Keyspace& keyspace;  // collections use its heap, and members expire by its clock
  PlainDepths plain_depths;
  Value value;
  std::string bytes;  // value.bytes of a string or a blob points here, or into the payload
  bool empty = false;
  Bytes trailer;  // what follows the value in a payload
};

// The functions are references, so that a codec without one of them does not compile.
struct Codec {
  Type type;
  uint64_t reads = 0;                         // a bit for each ValueType
  std::span<const uint64_t> module_ids = {};  // the module types that it reads
  // Writes the value type and the value. False: all members have expired, so it wrote nothing.
  bool (&save)(Writer& out, const Entry& entry, int64_t now_ms);
  // Mixes in the value as Redis's DEBUG DIGEST does.
  void (&digest)(Digest& digest, const Entry& entry, int64_t now_ms);
  // Reads what follows the value type. False: malformed, or an empty collection.
  bool (&load)(Reader& in, ValueType type, const Options& options, Loaded& loaded);
};

// The codecs, each in X_codec.cc.
extern const Codec kStringCodec;
extern const Codec kListCodec;
extern const Codec kSetCodec;
extern const Codec kZsetCodec;
extern const Codec kHashCodec;
extern const Codec kStreamCodec;
extern const Codec kJsonCodec;
extern const Codec kBloomCodec;
extern const Codec kSuggestionsCodec;

constexpr uint64_t reads(std::initializer_list<ValueType> types) {
  uint64_t bits = 0;
  for (const ValueType type : types) bits |= uint64_t{1} << static_cast<uint32_t>(type);
  return bits;
}

const Codec& codec_of(Type type);
// The payload of DUMP; nothing: all members have expired. `trailer` follows the value, and every
// server passes over it.
std::optional<std::string> dump(const Entry& entry, int64_t now_ms,
                                listpack::Backlen backlen = listpack::Backlen::kWide,
                                Bytes trailer = {});
// The width for a reader that does not tell its version.
listpack::Backlen default_backlen(const Options& options);
// The value type and the value, uncompressed, with the expired members. load() reads it.
void append_value_body(std::string& to, const Entry& entry);

// Whether load() reads a value of this type, at whose beginning `in` stands.
bool is_known_type(uint8_t type, const Reader& in);

// The part of a payload before its version and checksum, when both are right. `may_lack_sum`: a sum
// of 0 says that there is none (Redis 8.8).
std::optional<Bytes> checked_payload(Bytes payload, bool may_lack_sum = false);
bool load(Bytes body, const Options& options, Loaded& loaded);
bool load(Reader& body, const Options& options, Loaded& loaded);
// Reads a value of this type, which stands before it or, in a file, before its key. `in` is at the
// end of the value then.
bool load(Reader& in, uint8_t type, const Options& options, Loaded& loaded);

}  // namespace cobnut::rdb
