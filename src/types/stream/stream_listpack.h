// Converts a stream block to and from the listpack that Redis uses in RDB files:
//
//   master entry  live | deleted | number of fields | field ... | 0
//   entry         flags | ms | seq | value ... | elements            with the master's fields
//                 flags | ms | seq | number of fields | (field | value) ... | elements
//
// ms and seq are relative to the block's first id, modulo 2^64. Flag 1 marks a deleted entry, and
// flag 2 an entry with the master's fields. `elements` is the number of listpack elements before it
// in the entry, which lets Redis iterate backward.
#pragma once

#include <string>

#include "types/stream/stream_block.h"

namespace cobnut {

std::string listpack_of(const StreamBlock& block);  // the result has block.pack_bytes() bytes

// Builds a block from an untrusted listpack, in O(n). Returns false, and leaves *block unchanged,
// if the listpack does not have the layout of a stream block.
// REQUIRES: listpack::valid(pack).
bool block_of_listpack(AccountedCollection& memory, StreamId first, Bytes pack, StreamBlock* block);

}  // namespace cobnut
