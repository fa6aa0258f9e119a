#include "base/hmac.h"

#include <openssl/core_names.h>
#include <openssl/err.h>
#include <openssl/evp.h>

#include <cstdint>
#include <memory>

#include "base/assert.h"

namespace cobnut {
namespace {

// OpenSSL takes a null key to mean that it shall keep the previous one, so this is never null.
const uint8_t* openssl_bytes(Bytes bytes) {
  return reinterpret_cast<const uint8_t*>(bytes.empty() ? "" : bytes.data());
}

// A library context of our own ignores the host's openssl.cnf. That may withhold the algorithm, or
// choose a FIPS provider, which refuses short keys.
EVP_MAC_CTX* fetch_hmac_sha256() {
  // Threads may still use OpenSSL while the process exits. Only its first caller can say so.
  OPENSSL_init_crypto(OPENSSL_INIT_NO_ATEXIT, nullptr);
  EVP_MAC* const hmac = EVP_MAC_fetch(OSSL_LIB_CTX_new(), OSSL_MAC_NAME_HMAC, nullptr);
  ASSERT(hmac != nullptr);
  EVP_MAC_CTX* const context = EVP_MAC_CTX_new(hmac);
  char digest[] = OSSL_DIGEST_NAME_SHA2_256;
  const OSSL_PARAM parameters[] = {
      OSSL_PARAM_construct_utf8_string(OSSL_MAC_PARAM_DIGEST, digest, 0),
      OSSL_PARAM_construct_end()};
  ASSERT(context != nullptr && EVP_MAC_init(context, openssl_bytes(""), 0, parameters) == 1);
  ERR_clear_error();  // TLS on this thread relies on an empty queue of errors.
  return context;
}

}  // namespace

std::string hmac_sha256(Bytes key, std::initializer_list<Bytes> pieces) {
  static const EVP_MAC_CTX* const fetched = fetch_hmac_sha256();
  const std::unique_ptr<EVP_MAC_CTX, void (*)(EVP_MAC_CTX*)> context(EVP_MAC_CTX_dup(fetched),
                                                                     EVP_MAC_CTX_free);
  ASSERT(context && EVP_MAC_init(context.get(), openssl_bytes(key), key.size(), nullptr) == 1);
  for (const Bytes piece : pieces)
    ASSERT(EVP_MAC_update(context.get(), openssl_bytes(piece), piece.size()) == 1);
  std::string mac(kHmacBytes, '\0');
  size_t size = 0;
  EVP_MAC_final(context.get(), reinterpret_cast<uint8_t*>(mac.data()), &size, mac.size());
  ASSERT(size == kHmacBytes);
  return mac;
}

bool same_secret(Bytes one, Bytes other) {
  if (one.size() != other.size()) return false;
  volatile int difference = 0;  // The compiler must not end the loop early.
  for (size_t i = 0; i < one.size(); i++) difference = difference | (one[i] ^ other[i]);
  return difference == 0;
}

}  // namespace cobnut
