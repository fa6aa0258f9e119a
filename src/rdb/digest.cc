#include "rdb/digest.h"

#include <bit>

#include "base/text.h"
#include "rdb/codec.h"

namespace cobnut::rdb {
namespace {

std::string big_endian(uint32_t number) {
  const uint32_t swapped = std::byteswap(number);
  return {reinterpret_cast<const char*>(&swapped), sizeof(swapped)};
}

Digest with_value(Digest digest, const Entry& entry, int64_t now_ms) {
  digest.mix(big_endian(row_of(entry.type()).digest_number));
  codec_of(entry.type()).digest(digest, entry, now_ms);
  if (entry.has_expiry()) digest.add("!!expire!!");
  return digest;
}

}  // namespace

void Digest::add(Bytes bytes) {
  const Sha1 one = sha1(bytes);
  for (size_t i = 0; i < sum_.size(); i++) sum_[i] ^= one[i];
}

void Digest::add(const Digest& digest) { add(digest.bytes()); }

void Digest::mix(Bytes bytes) {
  add(bytes);
  sum_ = sha1(this->bytes());
}

std::string Digest::hex() const { return hex_digits(sum_); }

Digest value_digest(const Entry& entry, int64_t now_ms) { return with_value({}, entry, now_ms); }

Digest key_digest(Bytes key, const Entry& entry, int64_t now_ms) {
  Digest digest;
  digest.mix(key);
  return with_value(digest, entry, now_ms);
}

std::string database_mark(int db) { return big_endian(static_cast<uint32_t>(db)); }

}  // namespace cobnut::rdb
