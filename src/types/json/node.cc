#include "types/json/node.h"

namespace cobnut::json {

double Node::real() const {
  if (is(Kind::kInteger)) return (is_negative() ? -1 : 1) * static_cast<double>(magnitude());
  return tag() == kRawDoubleTag ? load_as<double>(at_ + 1) : double_of(decimal());
}

uint32_t Node::count() const {
  if (is_branch()) return branch()->count;
  const size_t width = row().length_bytes;
  if (width > 1) return static_cast<uint32_t>(load_unsigned(at_ + 1 + width, width));
  uint32_t children = 0;
  each_in_run(content(), is(Kind::kObject), [&](const Child&) { ++children; });
  return children;
}

std::optional<Child> find_element(Node array, uint64_t index, size_t* passed) {
  const uint32_t run = run_with(array, index);
  const uint64_t before = index - array.first_index(run);
  const Bytes bytes = array.run(run);
  const char *at = bytes.data(), *const end = at + bytes.size();
  size_t skipped = 0;
  for (; skipped < before && at != end; skipped++) at = Node(at).end();
  *passed += skipped;
  if (at == end) return std::nullopt;
  return Child(at, false, run, static_cast<uint32_t>(index));
}

std::optional<Child> find_member(Node object, Bytes name, size_t* passed) {
  std::optional<Child> found;
  const auto differs = [&](const Child& child) {
    ++*passed;
    if (!same_bytes(child.name(), name)) return true;
    found = child;
    return false;
  };
  const auto has_it = [&](uint32_t run) {
    return !each_in_run(object.run(run), true, differs, run);
  };
  if (object.is_branch()) {
    object.branch()->probe(hash_of_name(name), has_it);
  } else {
    has_it(0);
  }
  return found;
}

Bytes kind_name(Kind kind) {
  constexpr Bytes kNames[] = {"null", "boolean", "integer", "number", "string", "array", "object"};
  return kNames[static_cast<size_t>(kind)];
}

}  // namespace cobnut::json
