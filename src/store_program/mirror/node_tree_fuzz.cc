// No text crashes the parser of PostgreSQL's trees, and an escaped name comes back as it was.
#include "base/assert.h"
#include "store_program/mirror/node_tree.h"

using namespace cobnut;
using namespace cobnut::store_program;

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  constexpr Bytes kSyntax = "{}()\\:<> a";
  const Bytes bytes(reinterpret_cast<const char*>(data), size);
  std::string syntax, escaped;
  for (const char c : bytes) {
    syntax += kSyntax[static_cast<uint8_t>(c) % kSyntax.size()];
    escaped.append("\\").push_back(c);
  }
  parse_node_tree(bytes);
  parse_node_tree(syntax);
  if (bytes.empty()) return 0;
  const auto tree = parse_node_tree("{A :name " + escaped + " :value 2 [ 1 0 ] :list (<> {B})}");
  ASSERT(tree && (*tree)["name"].word == bytes && (*tree)["list"].parts.back().type == "B");
  return 0;
}
