// Hash functions whose results are stored in values, so they must equal those of other servers.
// Any thread, no state.
#pragma once

#include <cstdint>

#include "base/bytes.h"

namespace cobnut {

// MurmurHash64A (Appleby, in the public domain).
uint64_t murmur64(Bytes bytes, uint64_t seed);

// SipHash-1-3 (Aumasson and Bernstein) of the length as 8 bytes, and then the bytes. That is how
// Rust hashes a slice. REQUIRES: the key has 16 bytes.
uint64_t sip13_of_slice(Bytes bytes, Bytes key);

}  // namespace cobnut
