// The compressed form of a block of a list or a stream:
//
//   [serial, 8 B] [plain size, 4 B] [size of the frame, 4 B] [one zstd frame, without a dictionary]
//
// These bytes never change, and two blocks with the same serial have the same content. No file or
// message holds this form (Z1).
//
// Any thread. Threads borrow their zstd contexts from a pool, so there are only as many as were in
// use at once. A context takes about 100 KB, and 600 KB after it has compressed 1 MiB.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>

#include "base/bytes.h"

namespace cobnut::compression {

// A view of the form. It needs no alignment.
class CompressedBlock {
 public:
  static constexpr size_t kHeaderBytes = 16;

  explicit CompressedBlock(const char* data) : data_(data) {}

  uint64_t serial() const { return load_as<uint64_t>(data_); }
  size_t plain_bytes() const { return load_as<uint32_t>(data_ + 8); }
  size_t bytes() const { return kHeaderBytes + load_as<uint32_t>(data_ + 12); }
  void decompress(char* to) const;  // writes plain_bytes() bytes

 private:
  const char* data_;
};

// Returns the form, or nothing if it needs more than `room` bytes or there is no memory.
std::string compress_block(Bytes plain, size_t room);
size_t room_for_any_block(size_t plain_bytes);  // is enough even if the block grows

// -- of the whole process
uint64_t block_decompressions();
void reset_block_decompressions();
size_t bytes_of_block_contexts();
// Frees the contexts that nobody has borrowed since the previous call.
void free_idle_block_contexts();

}  // namespace cobnut::compression
