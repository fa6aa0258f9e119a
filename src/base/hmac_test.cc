#include "base/hmac.h"

#include <doctest/doctest.h>

#include <cstdint>

namespace cobnut {
namespace {

std::string hex_of(Bytes bytes) {
  std::string text;
  for (const char byte : bytes) {
    for (const int shift : {4, 0})
      text += "0123456789abcdef"[static_cast<uint8_t>(byte) >> shift & 15];
  }
  return text;
}

TEST_CASE("HMAC-SHA-256 gives the results of RFC 4231") {
  CHECK(hex_of(hmac_sha256(std::string(20, '\x0b'), {"Hi There"})) ==
        "b0344c61d8db38535ca8afceaf0bf12b881dc200c9833da726e9376c2e32cff7");
  CHECK(hex_of(hmac_sha256("Jefe", {"what do ya ", "", "want for nothing?"})) ==
        "5bdcc146bf60754e6a042426089575c75a003f089d2739839dec58b964ec3843");
  CHECK(hex_of(hmac_sha256(std::string(131, '\xaa'),
                           {"Test Using Larger Than Block-Size Key - Hash Key First"})) ==
        "60e431591ee0b67f0d8a26aacbf5b77f8e0bc6213728c5140546040f0ee37f54");
}

TEST_CASE("HMAC-SHA-256 takes an empty key, also after another one") {
  hmac_sha256("Jefe", {"text"});
  const Bytes wanted = "b613679a0814d9ec772f95d778c35fc5ff1697c493715653c6c712144292c5ad";
  CHECK(hex_of(hmac_sha256(Bytes(), {})) == wanted);
  CHECK(hex_of(hmac_sha256("", {Bytes()})) == wanted);
}

TEST_CASE("secrets are the same only if all their bytes are") {
  CHECK(same_secret("abc", "abc"));
  for (const Bytes other : {"xbc", "abx", "ab", "abcd", ""}) CHECK(!same_secret("abc", other));
}

}  // namespace
}  // namespace cobnut
