#include "base/hmac.h"

#include <sha2.h>

#include <cstdint>

namespace cobnut {
namespace {

static_assert(kHmacBytes == SHA256_DIGEST_LENGTH);
constexpr char kInnerPad = 0x36, kOuterPad = 0x5c;

std::string sha256(Bytes first, std::initializer_list<Bytes> rest) {
  SHA2_CTX context;
  SHA256Init(&context);
  const auto add = [&](Bytes piece) {
    if (!piece.empty())
      SHA256Update(&context, reinterpret_cast<const uint8_t*>(piece.data()), piece.size());
  };
  add(first);
  for (const Bytes piece : rest) add(piece);
  std::string digest(kHmacBytes, '\0');
  SHA256Final(reinterpret_cast<uint8_t*>(digest.data()), &context);
  return digest;
}

std::string padded(std::string key, char pad) {
  key.resize(SHA256_BLOCK_LENGTH);
  for (char& byte : key) byte = static_cast<char>(byte ^ pad);
  return key;
}

}  // namespace

std::string hmac_sha256(Bytes key, std::initializer_list<Bytes> pieces) {
  const std::string block = key.size() > SHA256_BLOCK_LENGTH ? sha256(key, {}) : std::string(key);
  return sha256(padded(block, kOuterPad), {sha256(padded(block, kInnerPad), pieces)});
}

bool same_secret(Bytes one, Bytes other) {
  if (one.size() != other.size()) return false;
  volatile int difference = 0;  // The compiler must not end the loop early.
  for (size_t i = 0; i < one.size(); i++) difference = difference | (one[i] ^ other[i]);
  return difference == 0;
}

}  // namespace cobnut
