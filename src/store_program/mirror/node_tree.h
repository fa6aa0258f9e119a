// Parses pg_node_tree, the text in which PostgreSQL keeps views and policies. It knows only the
// syntax, which has been the same in all supported versions, and no type of node. Pure.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "base/bytes.h"

namespace cobnut::store_program {

// It is a node like `{VAR :varno 1}`, a list like `(a b)`, or a single word.
struct TreeNode {
  std::string type;   // only a node has one
  std::string word;   // only a word has one, but the null `<>` has none
  std::string label;  // the name of the field that this is, without its colon
  std::vector<TreeNode> parts;

  // A field that the node lacks is null.
  const TreeNode& operator[](Bytes field) const;
  bool is_null() const { return type.empty() && word.empty() && parts.empty(); }
};

// nullopt: the text is malformed, or nested too deeply.
std::optional<TreeNode> parse_node_tree(Bytes text);

}  // namespace cobnut::store_program
