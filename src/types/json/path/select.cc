// Walks a document along a path, depth first. The way to a value stands on the stack, and is copied
// only if a visitor keeps it. A function that returns false ends the walk.
#include <algorithm>
#include <vector>

#include "types/json/path/path.h"
#include "types/json/path/patterns.h"
#include "types/json/writer.h"

namespace cobnut::json {
namespace {

// Where a walk ends, and what it has found there.
struct Goal {
  const MatchVisitor* visit = nullptr;  // nullptr: it only counts
  const PathSegment* until = nullptr;
  size_t enough = SIZE_MAX;
  size_t count = 0;
  Node last = {};
};

class Walk {
 public:
  Walk(Node root, Dialect dialect, Work& work)
      : root_(root),
        as_redis_(dialect == Dialect::kRedis),
        as_valkey_(dialect == Dialect::kValkey),
        work_(work),
        patterns_(work) {}

  bool visit(const PathSegment* segment, const Location& location, Goal& goal) {
    if (!work_.spend(1)) return false;
    if (segment == goal.until) {
      if (goal.visit != nullptr) (*goal.visit)(location);
      goal.last = location.value;
      return ++goal.count < goal.enough;
    }
    if (!location.value.is_container() && !tests_itself(*segment, location.value)) return true;
    if (++depth_ > kWalkDepthMax)
      work_.fail("ERR the path and its filters lead deeper than " + std::to_string(kWalkDepthMax));
    const bool goes_on = visit_children(*segment, location, goal);
    depth_--;
    return goes_on;
  }

 private:
  // Each nested filter may begin at the root again, so the document's depth does not bound this.
  static constexpr int kWalkDepthMax = 512;
  using Op = FilterExpression::Kind;

  bool tests_itself(const PathSegment& segment, Node value) const {
    return as_valkey_ && segment.selectors->filter != nullptr && !value.is(Kind::kArray);
  }

  bool visit_children(const PathSegment& segment, const Location& location, Goal& goal) {
    const auto go_on = [&](const Child& child) {
      return visit(segment.next, location.below(child), goal);
    };
    for (const PathSelector* each = segment.selectors; each != nullptr; each = each->next) {
      const bool goes_on = tests_itself(segment, location.value)
                               ? !holds(*segment.selectors->filter, location.value) ||
                                     visit(segment.next, location, goal)
                               : each_selected(*each, location.value, go_on);
      if (!goes_on || !work_.spend(1)) return false;
    }
    if (!segment.descends || !location.value.is_container()) return true;
    return each_child(location.value, [&](const Child& child) {
      return visit(&segment, location.below(child), goal);
    });
  }

  template <typename Visit>
  bool each_selected(const PathSelector& selector, Node container, const Visit& go_on) {
    const bool is_array = container.is(Kind::kArray);
    std::optional<Child> found;
    switch (selector.kind) {
      case PathSelector::Kind::kName:
        if (!is_array) found = work_.member(container, selector.name);
        break;
      case PathSelector::Kind::kIndex:
        if (!is_array) break;
        if (const int64_t index = from_front(*selector.start, container); index >= 0 || as_redis_)
          found = work_.element(container, static_cast<uint64_t>(std::max<int64_t>(index, 0)));
        break;
      case PathSelector::Kind::kSlice:
        return !is_array || selector.step == 0 || each_in_slice(selector, container, go_on);
      case PathSelector::Kind::kWildcard:
        return each_child(container, go_on);
      case PathSelector::Kind::kFilter:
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
  bool each_in_slice(const PathSelector& slice, Node array, const Visit& go_on) {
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
    std::vector<Child> later;  // a run can only be walked from the front
    bool goes_on = true;
    const auto take = [&](const Child& child) {
      if (child.index >= upper || !work_.spend(1)) return false;
      if (child.index < lower || (child.index - origin) % slice.step != 0) return true;
      if (back) {
        later.push_back(child);
        return true;
      }
      return goes_on = go_on(child);
    };
    const uint32_t first_run = run_with(array, static_cast<uint64_t>(lower));
    if (!back) {
      each_child(array, take, first_run);
      return goes_on;
    }
    for (uint32_t run = run_with(array, static_cast<uint64_t>(upper)) + 1; run-- > first_run;) {
      later.clear();
      each_in_run(array.run(run), false, take, run, array.first_index(run));
      if (!std::all_of(later.rbegin(), later.rend(), go_on)) return false;
    }
    return true;
  }

  // ---- filters

  Goal run(const FilterExpression& query, Node current, size_t enough) {
    Goal goal{.enough = enough};
    visit(query.segments, root_location(query.is_relative ? current : root_), goal);
    return goal;
  }

  bool holds(const FilterExpression& test, Node current) {
    if (!work_.spend(1)) return false;
    if (test.kind == Op::kQuery) return run(test, current, 1).count > 0;
    if (test.kind == Op::kNot) return !holds(*test.operands, current);
    if (test.kind == Op::kAnd || test.kind == Op::kOr) {
      const bool decides = test.kind == Op::kOr;
      for (const FilterExpression* each = test.operands; each != nullptr; each = each->next) {
        if (holds(*each, current) == decides) return decides;
      }
      return !decides;
    }
    if (!(test.operands->is_singular && test.operands->next->is_singular) && !as_valkey_)
      return holds_for_any(test, current);
    char numbers[2][kScalarRoom];
    return relates(test.kind, value(*test.operands, current, numbers[0]),
                   value(*test.operands->next, current, numbers[1]));
  }

  // As in Redis, != says that no values are equal, and not that some differ.
  [[gnu::noinline]] bool holds_for_any(const FilterExpression& test, Node current) {
    const bool negates = test.kind == Op::kUnequal;
    const Op op = negates ? Op::kEqual : test.kind;
    return negates != any_value(*test.operands, current, [&](Node a) {
             return any_value(*test.operands->next, current,
                              [&](Node b) { return relates(op, a, b); });
           });
  }

  template <typename Test>
  bool any_value(const FilterExpression& operand, Node current, const Test& passes) {
    if (operand.is_singular) {
      char number[kScalarRoom];
      const Node only = value(operand, current, number);
      return only && passes(only);
    }
    Goal goal;
    const auto end_if_passed = [&](const Location& match) {
      if (passes(match.value)) goal.enough = 0;
    };
    const MatchVisitor visitor(end_if_passed);
    goal.visit = &visitor;
    visit(operand.segments, root_location(operand.is_relative ? current : root_), goal);
    return goal.enough == 0;
  }

  bool relates(Op op, Node a, Node b) {
    if (op == Op::kUnequal) {
      const bool are_alike = a && b && (a.kind() == b.kind() || (a.is_number() && b.is_number()));
      return (are_alike || !as_valkey_) && !relates(Op::kEqual, a, b);
    }
    const bool takes_equal = op == Op::kEqual || op == Op::kLessOrEqual;
    if (!a || !b) return takes_equal && !a && !b && !as_redis_;
    if (op < Op::kEqual)
      return a.is(Kind::kString) && b.is(Kind::kString) &&
             patterns_.matches(op, b.text(), a.text());
    if (as_redis_ && op != Op::kEqual) {
      if (a.is_container()) return false;
      if (a.bytes() == kPackedFalse && b.bytes() == kPackedTrue) return true;
    }
    return (op != Op::kEqual && is_less(a, b, work_)) ||
           (takes_equal && are_equal(a, b, Numbers::kByValue, work_));
  }

  // A result that is computed goes into `number`.
  Node value(const FilterExpression& expression, Node current, char* number) {
    const auto result = [&](size_t count) {
      put_integer(number, count);
      return Node(number);
    };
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
    if (!given.is(Kind::kString) || !work_.spend(given.text().size() / 16)) return {};
    const auto begins_character = [](char byte) { return (byte & 0xc0) != 0x80; };
    return result(static_cast<size_t>(std::ranges::count_if(given.text(), begins_character)));
  }

  const Node root_;
  const bool as_redis_, as_valkey_;
  Work& work_;
  Patterns patterns_;
  int depth_ = 0;
};

// With one descent and no union, only one way leads to each value. Without a descent, all matches
// have the same depth. Valkey's filters may stay at their depth, so they count as descents.
bool may_select_unwanted(const Path& path, Keep keep) {
  if (keep == Keep::kAll || path.is_singular) return false;
  int descents = 0;
  for (const PathSegment* each = path.segments; each != nullptr; each = each->next) {
    if (each->selectors->next != nullptr) return true;
    descents +=
        each->descends + (path.dialect == Dialect::kValkey && each->selectors->filter != nullptr);
  }
  return descents > (keep == Keep::kDistinct ? 1 : 0);
}

// Walks twice, so that it has to remember only the address of each match.
void each_wanted_match(const Path& path, Node root, Work& work, Keep keep, MatchVisitor visit,
                       const PathSegment* until) {
  std::pmr::vector<const char*> addresses(work.memory());
  const auto remember = [&](const Location& match) { addresses.push_back(match.value.begin()); };
  work.refunded([&] { each_match(path, root, work, Keep::kAll, remember, until); });
  if (work.failed()) return;
  std::ranges::sort(addresses);
  std::pmr::vector<bool> is_seen(addresses.size(), false, work.memory());
  const auto visit_if_wanted = [&](const Location& match) {
    const auto found = std::ranges::lower_bound(addresses, match.value.begin());
    const auto number = static_cast<size_t>(found - addresses.begin());
    if (is_seen[number]) return;
    is_seen[number] = true;
    for (const Location* around = match.parent; around != nullptr && keep == Keep::kOutermost;
         around = around->parent) {
      if (std::ranges::binary_search(addresses, around->value.begin())) return;
    }
    visit(match);
  };
  each_match(path, root, work, Keep::kAll, visit_if_wanted, until);
}

}  // namespace

void each_match(const Path& path, Node root, Work& work, Keep keep, MatchVisitor visit,
                const PathSegment* until) {
  if (may_select_unwanted(path, keep))
    return each_wanted_match(path, root, work, keep, visit, until);
  const auto visit_and_count = [&](const Location& match) {
    visit(match);
    if (match.kept == nullptr) work.spend_location();  // or else keep() has counted it
  };
  const MatchVisitor visitor(visit_and_count);
  Goal goal{&visitor, until};
  Walk(root, path.dialect, work).visit(path.segments, root_location(root), goal);
}

Nodes select_values(const Path& path, Node root, Work& work) {
  Nodes values(work.memory());
  each_match(path, root, work, Keep::kAll,
             [&](const Location& match) { values.push_back(match.value); });
  return values;
}

Matches select(const Path& path, Node root, Work& work, Keep keep) {
  Matches matches(work.memory());
  each_match(path, root, work, keep,
             [&](const Location& match) { matches.push_back(work.keep(match)); });
  return matches;
}

}  // namespace cobnut::json
