#include "store_program/mirror/node_tree.h"

#include <algorithm>

namespace cobnut::store_program {
namespace {

constexpr size_t kTreeDepthMax = 200;
constexpr Bytes kTreeSeparators = "(){} \n\t";

// Removes the next bracket or word from `text`. A word keeps its backslashes.
Bytes take_tree_token(Bytes& text) {
  text.remove_prefix(std::min(text.find_first_not_of(" \n\t"), text.size()));
  size_t size = 0;
  while (size < text.size() && kTreeSeparators.find(text[size]) == Bytes::npos)
    size += text[size] == '\\' ? 2 : 1;
  const Bytes token = text.substr(0, std::max<size_t>(size, 1));
  text.remove_prefix(token.size());
  return token;
}

std::string without_backslashes(Bytes token) {
  std::string word;
  for (size_t i = 0; i < token.size(); i++) {
    if (token[i] == '\\' && i + 1 < token.size()) i++;
    word += token[i];
  }
  return word;
}

// `first` is the first token of the value, and `text` follows it.
bool parse_tree_value(Bytes first, Bytes& text, size_t depth, TreeNode& value) {
  if (first.empty() || first == ")" || first == "}" || depth > kTreeDepthMax) return false;
  const bool is_node = first == "{";
  if (!is_node && first != "(") {
    if (first != "<>") value.word = without_backslashes(first);
    return true;
  }
  if (is_node) value.type = take_tree_token(text);
  for (Bytes token; (token = take_tree_token(text)) != (is_node ? "}" : ")");) {
    // The bytes of a constant are further words after the value of its last field.
    TreeNode& part = value.parts.emplace_back();
    if (is_node && token.starts_with(':')) {
      part.label = token.substr(1);
      token = take_tree_token(text);
    }
    if (!parse_tree_value(token, text, depth + 1, part)) return false;
    if (is_node && part.label.empty() && part.parts.empty()) value.parts.pop_back();
  }
  return true;
}

}  // namespace

const TreeNode& TreeNode::operator[](Bytes field) const {
  static const TreeNode null;
  const auto found = std::ranges::find(parts, field, &TreeNode::label);
  return found == parts.end() ? null : *found;
}

std::optional<TreeNode> parse_node_tree(Bytes text) {
  TreeNode tree;
  const Bytes first = take_tree_token(text);
  if (!parse_tree_value(first, text, 0, tree) || !take_tree_token(text).empty())
    return std::nullopt;
  return tree;
}

}  // namespace cobnut::store_program
