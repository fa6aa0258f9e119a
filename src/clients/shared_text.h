// Bytes that go to many clients, such as a published message. Outputs borrow a long text instead of
// copying it (memory/loan.h), and the last loan frees it. A short text is copied. Any thread.
#pragma once

#include <string>

#include "base/bytes.h"
#include "resp/output.h"

namespace cobnut {

class SharedText {
 public:
  explicit SharedText(Bytes text);
  ~SharedText();
  SharedText(const SharedText&) = delete;
  SharedText& operator=(const SharedText&) = delete;

  Bytes bytes() const { return bytes_; }
  bool is_lent() const { return block_ != nullptr; }  // false: each output gets a copy
  void append_to(Output& output) const;               // REQUIRES: the output is open

 private:
  char* block_ = nullptr;  // nullptr: `copy_` has the text
  std::string copy_;
  Bytes bytes_;
};

}  // namespace cobnut
