// Prints packed values as JSON text. Numbers are formatted as in Redis (1.0, 0.00001, 1e-6, 1e16),
// and strings get only the escapes that JSON requires. Any thread may call these functions.
#pragma once

#include <cstddef>
#include <string>

#include "types/json/buffer.h"
#include "types/json/node.h"

namespace cobnut::json {

bool needs_escapes(Bytes text);

void print(Buffer& out, Node value);
void print_string(Buffer& out, Bytes text);  // with its quotes
std::string text_of(Node value);
// Returns the size of the value's JSON text. For a large value, it is estimated from a sample of
// the leaves.
size_t estimate_text_size(Node value);

// The INDENT, NEWLINE and SPACE arguments of JSON.GET.
struct PrintFormat {
  Bytes indent, newline, space;
};

// Prints values in a PrintFormat. The caller can wrap them in its own arrays or objects with open()
// and close().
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
  bool is_empty_ = false;  // the innermost open container has no child yet
};

}  // namespace cobnut::json
