// The serialized form of a list or a stream that will be compressed once it is loaded. It is kept
// compressed too, and expands only where it is being read. So a start never needs the plain size of
// such a value.
//
// Owner: one thread.
#pragma once

#include <cstddef>
#include <deque>
#include <string>

#include "base/result.h"
#include "rdb/reader.h"

namespace cobnut::aof {

class CompressedBody final : public rdb::LazyBytes {
 public:
  CompressedBody() = default;
  ~CompressedBody() override;

  Status append(Bytes bytes);
  // Ends the appending. Afterwards the bytes can be read, once.
  Status finish();

  // -- LazyBytes
  const char* bring(const char* end) override;
  void forget(const char* end) override;

 private:
  std::deque<std::string> chunks_;  // in the form of compression/block_codec.h; not yet brought
  size_t size_ = 0;
  char* addresses_ = nullptr;           // for all plain bytes
  size_t forgotten_ = 0, brought_ = 0;  // the part that is in memory
};

}  // namespace cobnut::aof
