// Writes the parts of the RDB format one after another: what DUMP replies. Owner: one thread at a
// time.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/bytes.h"
#include "rdb/format.h"
#include "rdb/losses.h"
#include "types/listpack/backlen.h"
#include "types/listpack/listpack.h"

namespace cobnut::rdb {

enum class LongTexts : uint8_t { kCompressed, kPlain, kLeft };

// Which deadlines of members a reader knows. The others are left out: their members stay for ever.
enum class Deadlines : uint8_t {
  kAll,           // all deadlines that this server has
  kRedis88,       // like kRedisFields; this reader and kAll also know extended streams
  kRedisFields,   // deadlines of hash fields, in the form of Redis 7.4
  kValkeyFields,  // deadlines of hash fields, in the form of Valkey 9
  kNone,
};

class Writer {
 public:
  // A long text whose compression is put off. It stands in the output without its length. The
  // consumer of the output writes it with text().
  struct Left {
    size_t at, bytes;
  };

  // To compress takes long, and kPlain takes more bytes. With kLeft somebody else does it later.
  explicit Writer(LongTexts long_texts = LongTexts::kCompressed,
                  Deadlines deadlines = Deadlines::kAll,
                  listpack::Backlen backlen = listpack::Backlen::kWide)
      : long_texts_(long_texts), deadlines_(deadlines), backlen_(backlen) {}

  // Goes on at the end of `written`, which take() gives back.
  Writer(std::string written, LongTexts long_texts)
      : out_(std::move(written)), long_texts_(long_texts), deadlines_(Deadlines::kAll) {}

  Deadlines deadlines() const { return deadlines_; }
  // The width that the reader expects. Only streams need it: other types avoid ambiguous entries.
  listpack::Backlen backlen() const { return backlen_; }

  // A record of a key has the key's name after the type of its value, which follows.
  void name_of_next(Bytes name) { name_ = name; }
  void type(ValueType type);
  void length(uint64_t length);
  // For a length that is known only later: the first returns the place that the second fills in.
  size_t open_length();
  void close_length(size_t at, uint32_t length);
  // As short as it can be: an integer of 32 bits, LZF, or as it is.
  void text(Bytes text);
  void aux_field(Bytes name, Bytes value);  // with its opcode
  // About so many bytes will follow. Growing step by step would copy them again.
  void expect(size_t bytes);
  void raw(Bytes bytes) { out_.append(bytes); }
  void double_binary(double value) { fixed(value); }
  template <typename Number>  // little endian
  void fixed(Number value) {
    out_.append(reinterpret_cast<const char*>(&value), sizeof(value));
  }
  // Readers of an older version do not know what was written.
  void needs_version(uint16_t version) { version_ = version > version_ ? version : version_; }

  // A value was written of which the reader does not get everything.
  void note_losses(Losses losses) { losses_ |= losses; }
  Losses losses() const { return losses_; }  // since clear()

  // The payload, ended by version and checksum; nothing is written after that.
  const std::string& finish();
  const std::string& written() const { return out_; }
  std::string take() { return std::move(out_); }  // nothing is written after that
  void clear() {
    out_.clear();
    left_.clear();
    losses_ = 0;
  }
  void cut(size_t bytes);  // truncates the output to `bytes`, which drops an unwanted record
  const std::vector<Left>& left() const { return left_; }
  uint16_t version() const { return version_; }

 private:
  bool small_integer(Bytes text);
  bool leave(Bytes text);
  bool compressed(Bytes text);

  std::string out_;
  std::vector<Left> left_;
  std::optional<Bytes> name_;
  Losses losses_ = 0;
  uint16_t version_ = kVersionWritten;
  LongTexts long_texts_;
  Deadlines deadlines_;
  listpack::Backlen backlen_ = listpack::Backlen::kWide;
};

}  // namespace cobnut::rdb
