// HMAC with SHA-256 (RFC 2104), and the comparison of secrets. Pure, any thread.
#pragma once

#include <cstddef>
#include <initializer_list>
#include <string>

#include "base/bytes.h"

namespace cobnut {

constexpr size_t kHmacBytes = 32;

// The message is the concatenation of `pieces`. Returns kHmacBytes raw bytes. The key may be empty.
// The first call starts OpenSSL, which takes 2 MB of resident memory.
std::string hmac_sha256(Bytes key, std::initializer_list<Bytes> pieces);

// Its duration does not depend on where the two differ.
bool same_secret(Bytes one, Bytes other);

}  // namespace cobnut
