#include "executor/stores/repeated_edits.h"

#include <algorithm>
#include <map>
#include <span>
#include <vector>

#include "base/decimal.h"
#include "types/json/pack.h"
#include "types/json/print.h"
#include "types/json/spellings.h"

namespace cobnut {
namespace {

using Edit = RowChange::Basis::Edit;
using json::Node;
using Nodes = std::span<const Node>;

// A null Node is a member that its object lacks.
bool is_same_node(Node a, Node b) { return a && b ? a.bytes() == b.bytes() : !a && !b; }

bool begins_with_nodes(Nodes all, Nodes first) {
  return all.size() >= first.size() &&
         std::ranges::equal(all.first(first.size()), first, is_same_node);
}

std::vector<Node> elements_of_array(Node array) {
  std::vector<Node> elements;
  json::each_child(array, [&](const json::Child& child) { elements.push_back(child.value); });
  return elements;
}

// One place in three documents.
struct Versions {
  Node basis, result, value;

  template <typename Predicate>
  bool are_all(Predicate is) const {
    return basis && result && value && is(basis) && is(result) && is(value);
  }
  bool are_all(json::Kind kind) const {
    return are_all([kind](Node node) { return node.is(kind); });
  }
  // Returns the version that counts, if at most one of the two differs from the basis.
  std::optional<Node> only_change() const {
    if (is_same_node(basis, result)) return value;
    if (is_same_node(basis, value)) return result;
    return std::nullopt;
  }
};

// Prints a three-way merge. Its functions return false at a conflict. The depth of a packed
// document bounds their recursion.
class DocumentMerge {
 public:
  DocumentMerge(Edit edit, json::Buffer& out) : edit_(edit), out_(out) {}

  bool merge(const Versions& at) {
    if (const std::optional<Node> only = at.only_change()) return print(*only);
    if (at.are_all(json::Kind::kObject)) return merge_objects(at);
    if (at.are_all(json::Kind::kArray)) return merge_arrays(at);
    if (edit_ == Edit::kAssigns) return assign(at);
    if (edit_ == Edit::kAppends && at.are_all(json::Kind::kString)) return append_text(at);
    return edit_ == Edit::kAdds && at.are_all([](Node node) { return node.is_number(); }) &&
           add(at);
  }

 private:
  bool print(Node node) {
    printer_.value(node);
    return true;
  }

  bool merge_objects(const Versions& at) {
    std::map<Bytes, Versions> members;
    std::vector<Bytes> names;
    for (Node Versions::*version : {&Versions::value, &Versions::result, &Versions::basis}) {
      json::each_child(at.*version, [&](const json::Child& child) {
        const auto [member, is_new] = members.try_emplace(child.name());
        member->second.*version = child.value;
        if (is_new) names.push_back(child.name());
      });
    }
    printer_.open('{');
    for (const Bytes name : names) {
      const Versions& member = members.at(name);
      if (!member.only_change().value_or(member.result)) continue;  // It is deleted.
      printer_.begin_member(name);
      if (!merge(member)) return false;
    }
    printer_.close('}');
    return true;
  }

  // Elements have no names. So their places must be the same in all three, but for appended ones.
  bool merge_arrays(const Versions& at) {
    const std::vector<Node> basis = elements_of_array(at.basis),
                            result = elements_of_array(at.result),
                            value = elements_of_array(at.value);
    std::vector<Versions> elements;
    const auto take = [&](Nodes nodes) {
      for (const Node node : nodes) elements.push_back({node, node, node});
    };
    if (begins_with_nodes(result, basis)) {
      take(value);
      take(Nodes(result).subspan(basis.size()));
    } else if (result.size() == basis.size() && begins_with_nodes(value, basis)) {
      take(result);
      take(Nodes(value).subspan(basis.size()));
    } else if (result.size() == basis.size() && value.size() == basis.size()) {
      for (size_t i = 0; i < basis.size(); i++) elements.push_back({basis[i], result[i], value[i]});
    } else {
      return false;
    }
    printer_.open('[');
    for (const Versions& element : elements) {
      printer_.begin_element();
      if (!merge(element)) return false;
    }
    printer_.close(']');
    return true;
  }

  // An edit inside a container that the value lacks has no place there.
  bool assign(const Versions& at) {
    const bool is_inside = at.basis && at.basis.is_container() && at.result.is(at.basis.kind());
    return !is_inside && print(at.result);
  }

  bool append_text(const Versions& at) {
    if (!at.result.text().starts_with(at.basis.text())) return false;
    const Bytes suffix = at.result.text().substr(at.basis.text().size());
    json::print_string(out_, std::string(at.value.text()).append(suffix));
    return true;
  }

  bool add(const Versions& at) {
    const auto increment = subtract_decimals(json::text_of(at.result), json::text_of(at.basis));
    const auto sum = increment ? add_decimals(json::text_of(at.value), *increment) : std::nullopt;
    json::Buffer packed;
    return sum && json::pack(*sum, {}, packed).ok() && print(Node(packed.data()));
  }

  const Edit edit_;
  json::Buffer& out_;
  json::Printer printer_{out_, {}};
};

}  // namespace

std::optional<std::string> repeat_string_edit(const RowChange::Basis& basis, Bytes result,
                                              Bytes value) {
  const Bytes old = basis.old ? Bytes(*basis.old) : Bytes();
  if (value == old) return std::string(result);
  if (basis.edit != Edit::kAppends || !result.starts_with(old)) return std::nullopt;
  return std::string(value).append(result.substr(old.size()));
}

std::optional<std::string> repeat_document_edit(const RowChange::Basis& basis, Bytes result,
                                                Bytes value) {
  json::Buffer packed_basis, packed_result, packed_value, merged;
  const auto pack = [](Bytes text, json::Buffer& out) {
    return json::pack(text, {.depth_max = json::kForeignDepthMax}, out).ok();
  };
  if (!basis.old || !pack(*basis.old, packed_basis) || !pack(result, packed_result) ||
      !pack(value, packed_value))
    return std::nullopt;
  const Versions roots{Node(packed_basis.data()), Node(packed_result.data()),
                       Node(packed_value.data())};
  if (!DocumentMerge(basis.edit, merged).merge(roots) || merged.failed()) return std::nullopt;
  return json::Spellings(value).restore(json::Spellings(result).restore(merged.bytes()));  // O18
}

}  // namespace cobnut
