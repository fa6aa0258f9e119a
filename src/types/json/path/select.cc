// Walks a document along a path, depth first. The way to a value stands on the stack, and is copied
// only for a match. A function that returns false ends the walk.
#include <algorithm>
#include <unordered_set>
#include <vector>

#include "types/json/path/path.h"
#include "types/json/path/patterns.h"
#include "types/json/writer.h"

namespace cobnut::json {
namespace {

// Where a walk ends, and what it has found there.
struct Goal {
  Matches* matches = nullptr;  // nullptr: it only counts
  const Segment* until = nullptr;
  size_t enough = SIZE_MAX;
  size_t count = 0;
  Node last = {};
};

class Walk {
 public:
  Walk(Node root, bool as_valkey, Work& work)
      : root_(root), as_valkey_(as_valkey), work_(work), patterns_(work) {}

  bool visit(const Segment* segment, const Place& place, Goal& goal) {
    if (!work_.spend(1)) return false;
    if (segment == goal.until) {
      if (goal.matches != nullptr) goal.matches->push_back(work_.keep(place));
      goal.last = place.value;
      return ++goal.count < goal.enough;
    }
    if (!place.value.is_container() && !tests_itself(*segment, place.value)) return true;
    if (++depth_ > kWalkDepthMax)
      work_.fail("ERR the path and its filters lead deeper than " + std::to_string(kWalkDepthMax));
    const bool goes_on = visit_children(*segment, place, goal);
    depth_--;
    return goes_on;
  }

 private:
  // Each nested filter may begin at the root again, so the document's depth does not bound this.
  static constexpr int kWalkDepthMax = 512;
  using Op = Expression::Kind;

  bool tests_itself(const Segment& segment, Node value) const {
    return as_valkey_ && segment.selectors->filter != nullptr && !value.is(Kind::kArray);
  }

  bool visit_children(const Segment& segment, const Place& place, Goal& goal) {
    const auto go_on = [&](const Child& child) {
      return visit(segment.next, place.below(child), goal);
    };
    for (const Selector* each = segment.selectors; each != nullptr; each = each->next) {
      const bool goes_on =
          tests_itself(segment, place.value)
              ? !holds(*segment.selectors->filter, place.value) || visit(segment.next, place, goal)
              : each_selected(*each, place.value, go_on);
      if (!goes_on || !work_.spend(1)) return false;
    }
    if (!segment.descends || !place.value.is_container()) return true;
    return each_child(
        place.value, [&](const Child& child) { return visit(&segment, place.below(child), goal); });
  }

  template <typename Visit>
  bool each_selected(const Selector& selector, Node container, const Visit& go_on) {
    const bool is_array = container.is(Kind::kArray);
    std::optional<Child> found;
    switch (selector.kind) {
      case Selector::Kind::kName:
        if (!is_array) found = work_.member(container, selector.name);
        break;
      case Selector::Kind::kIndex:
        if (!is_array) break;
        if (const int64_t index = from_front(*selector.start, container); index >= 0)
          found = work_.element(container, static_cast<uint64_t>(index));
        break;
      case Selector::Kind::kSlice:
        return !is_array || selector.step == 0 || each_in_slice(selector, container, go_on);
      case Selector::Kind::kWildcard:
        return each_child(container, go_on);
      case Selector::Kind::kFilter:
        return each_child(container, [&](const Child& child) {
          return holds(*selector.filter, child.value) ? go_on(child) : !work_.failed();
        });
    }
    return !found || go_on(*found);
  }

  static int64_t from_front(int64_t index, Node array) {
    return index < 0 ? index + array.count() : index;
  }

  template <typename Visit>
  bool each_in_slice(const Selector& slice, Node array, const Visit& go_on) {
    const int64_t count = array.count(), back = slice.step < 0;
    const auto bound = [&](std::optional<int64_t> index, bool is_upper) {
      return index ? std::clamp<int64_t>(from_front(*index, array) + back, 0, count)
                   : is_upper * count;
    };
    if (as_valkey_ && back && !(slice.start && slice.end)) return true;
    const int64_t lower =
        std::max(bound(back ? slice.end : slice.start, false), as_valkey_ ? back : 0);
    const int64_t upper = bound(back ? slice.start : slice.end, true);
    const int64_t origin = back ? upper - 1 : lower;
    std::vector<Child> later;  // children can only be walked from the front
    bool goes_on = true;
    const auto take = [&](const Child& child) {
      if (child.index >= upper || !work_.spend(1)) return false;
      if (child.index < lower || (child.index - origin) % slice.step != 0) return true;
      if (back) return later.push_back(child), work_.spend_place();
      return goes_on = go_on(child);
    };
    each_child(array, take, run_with(array, static_cast<uint64_t>(lower)));
    return goes_on && std::all_of(later.rbegin(), later.rend(), go_on);
  }

  // ---- filters

  Goal run(const Expression& query, Node current, size_t enough) {
    Goal goal{.enough = enough};
    visit(query.segments, place_of_root(query.is_relative ? current : root_), goal);
    return goal;
  }

  bool holds(const Expression& test, Node current) {
    if (!work_.spend(1)) return false;
    if (test.kind == Op::kQuery) return run(test, current, 1).count > 0;
    if (test.kind == Op::kNot) return !holds(*test.operands, current);
    if (test.kind == Op::kAnd || test.kind == Op::kOr) {
      const bool decides = test.kind == Op::kOr;
      for (const Expression* each = test.operands; each != nullptr; each = each->next) {
        if (holds(*each, current) == decides) return decides;
      }
      return !decides;
    }
    char numbers[2][kScalarRoom];
    return relates(test.kind, value(*test.operands, current, numbers[0]),
                   value(*test.operands->next, current, numbers[1]));
  }

  bool relates(Op op, Node a, Node b) {
    if (op == Op::kUnequal) {
      const bool are_alike = a && b && (a.kind() == b.kind() || (a.is_number() && b.is_number()));
      return (are_alike || !as_valkey_) && !relates(Op::kEqual, a, b);
    }
    const bool takes_equal = op == Op::kEqual || op == Op::kLessOrEqual;
    if (!a || !b) return takes_equal && !a && !b;
    if (op < Op::kEqual)
      return a.is(Kind::kString) && b.is(Kind::kString) &&
             patterns_.matches(op, b.text(), a.text());
    return (op != Op::kEqual && is_less(a, b, work_)) ||
           (takes_equal && are_equal(a, b, Numbers::kByValue, work_));
  }

  // A result that is computed goes into `number`.
  Node value(const Expression& expression, Node current, char* number) {
    const auto result = [&](size_t count) { return put_integer(number, count), Node(number); };
    if (expression.kind == Op::kLiteral) return expression.literal;
    if (expression.kind == Op::kQuery) {
      const Goal found = run(expression, current, 2);
      return found.count == 1 ? found.last : Node();
    }
    if (expression.kind == Op::kCount)
      return result(run(*expression.operands, current, SIZE_MAX).count);
    const Node given = value(*expression.operands, current, number);
    if (expression.kind == Op::kValue || !given) return given;
    if (given.is_container()) return result(given.count());
    if (!given.is(Kind::kString) || !work_.spend(given.size() / 16)) return {};
    const auto begins_character = [](char byte) { return (byte & 0xc0) != 0x80; };
    return result(static_cast<size_t>(std::ranges::count_if(given.text(), begins_character)));
  }

  const Node root_;
  const bool as_valkey_;
  Work& work_;
  Patterns patterns_;
  int depth_ = 0;
};

}  // namespace

Matches select(const Path& path, Node root, Work& work, const Segment* until) {
  Matches matches(work.memory());
  Goal goal{&matches, until};
  Walk(root, path.is_of_valkey, work).visit(path.segments, place_of_root(root), goal);
  return matches;
}

void drop_repeats(Matches& matches) {
  if (matches.size() < 2) return;
  std::unordered_set<const char*> seen(matches.size());
  std::erase_if(matches,
                [&](const Place* match) { return !seen.insert(match->value.begin()).second; });
}

void drop_inner(Matches& matches) {
  if (matches.size() < 2) return;
  std::unordered_set<const char*> containers;
  for (const Place* match : matches) {
    if (match->value.is_container()) containers.insert(match->value.begin());
  }
  std::erase_if(matches, [&](const Place* match) {
    const Place* around = match->parent;
    while (around != nullptr && !containers.contains(around->value.begin()))
      around = around->parent;
    return around != nullptr;
  });
}

}  // namespace cobnut::json
