// Packed values as JSON text, in Redis's spelling: 1.0, 0.00001, 1e-6, 1e16, and only the escapes
// that JSON demands. Any thread.
#pragma once

#include <cstddef>
#include <string>

#include "types/json/buffer.h"
#include "types/json/node.h"

namespace cobnut::json {

bool needs_escapes(Bytes text);

void print(Buffer& out, Node value);
std::string text_of(Node value);
// Its size. That of a large value is estimated from some of its leaves.
size_t estimate_text_size(Node value);

// JSON.GET's INDENT, NEWLINE and SPACE.
struct PrintFormat {
  Bytes indent, newline, space;
};

// Prints with a layout. The caller may put containers of its own around values.
class Printer {
 public:
  Printer(Buffer& out, const PrintFormat& layout) : out_(out), layout_(layout) {}

  void value(Node node);
  void open(char bracket);
  void begin_element();
  void begin_member(Bytes name);
  void close(char bracket);

 private:
  void break_line();

  Buffer& out_;
  const PrintFormat layout_;
  size_t depth_ = 0;
  bool is_empty_ = false;  // the innermost open container
};

}  // namespace cobnut::json
