// The backlen is the length that ends each entry of a listpack. Servers disagree on its width where
// it has one of the values 16383, 2097151 and 268435455. Such an entry is *ambiguous*. A server
// that expects the other width loads it, and crashes when it reads it.
//
//   wide    00 ff ff   Cobnut, Redis up to 8.6, and Valkey other than 9.1
//   narrow     7f ff   Redis from 8.8 on, and Valkey 9.1
//
// No bytes satisfy both readers, since the first byte would have to be 00 and 7f. Listpacks in
// memory are always wide. Any thread may call these functions.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>

#include "base/bytes.h"

namespace cobnut::listpack {

enum class Backlen : uint8_t { kWide, kNarrow };

// The size of the shortest ambiguous entry, with its wide backlen. Its text has 16,378 bytes.
constexpr size_t kAmbiguousEntryBytesMin = 16383 + 3;

// Takes O(1) for a listpack that is too short for such an entry. REQUIRES: valid(pack).
bool has_ambiguous_entry(Bytes pack);

// Returns the listpack with this width for all ambiguous entries. The result is `pack` itself, or a
// view of `scratch`. `pack` may lie in `scratch`, be untrusted, and mix both widths. Malformed
// bytes stay malformed.
Bytes with_backlen(Bytes pack, Backlen width, std::string* scratch);

// Returns the width that a server reads, by its version.
Backlen backlen_of_redis(Bytes version);
Backlen backlen_of_valkey(Bytes version);

}  // namespace cobnut::listpack
