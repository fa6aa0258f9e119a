// Every change of a document, by random paths, against a plain tree. Documents cross the size at
// which containers become branches, both ways. Two more servers get only the records, and one of
// them reads these as Valkey does.
#include <functional>

#include "commands/testing/test_effects.h"
#include "commands/testing/test_random.h"

namespace cobnut::testing {
namespace {

struct Tree {
  char kind = 'n';  // null, boolean, integer, string, '[' or '{'
  int64_t number = 0;
  std::string letters = {}, name = {};
  std::vector<Tree> children = {};
  bool is_deleted = false;

  std::string text() const {
    if (kind == 'n') return "null";
    if (kind == 'b') return number != 0 ? "true" : "false";
    if (kind == 'i') return std::to_string(number);
    if (kind == 's') return '"' + letters + '"';
    std::string all(1, kind);
    for (const Tree& child : children) {
      if (all.size() > 1) all += ',';
      if (kind == '{') all += '"' + child.name + "\":";
      all += child.text();
    }
    return all + (kind == '{' ? '}' : ']');
  }
  Tree* member(const std::string& wanted) {
    const auto found = std::ranges::find(children, wanted, &Tree::name);
    return kind != '{' || found == children.end() ? nullptr : &*found;
  }
  void become(Tree other) {
    other.name = name;
    *this = std::move(other);
  }
  void merge(const Tree& patch) {
    if (patch.kind != '{') return become(patch);
    if (kind != '{') become({'{'});
    for (const Tree& each : patch.children) {
      if (member(each.name) == nullptr) children.push_back({.name = each.name});
      member(each.name)->merge(each);
      member(each.name)->is_deleted = each.kind == 'n';
    }
  }
  // Returns how many have gone, without those inside them.
  int64_t sweep() {
    auto count = static_cast<int64_t>(std::erase_if(children, std::mem_fn(&Tree::is_deleted)));
    for (Tree& child : children) count += child.sweep();
    return count;
  }
  void add_descendants(std::vector<Tree*>& to) {
    to.push_back(this);
    for (Tree& child : children) child.add_descendants(to);
  }
};

class JsonModel {
 public:
  explicit JsonModel(RandomRun& run) : run_(run), kept_(run.server) {
    copies_[1].client.speaks_valkey = true;
  }

  void step() {
    constexpr size_t kTextMax = 150'000;
    if (root_.children.empty() || text_.size() > kTextMax || run_.one_in(80)) {
      root_ = container(3, run_.one_in(2));
      run_.expect({"json.set", "k", "$", root_.text()}, "+OK");
    } else {
      choose_path();
      run_.one_in(2) ? change_arrays() : run_.one_in(3) ? change_scalars() : change_any();
    }
    text_ = root_.is_deleted ? "nil" : in_quotes(root_.text());
    run_.must(run_.server.run("json.get k") == text_, "the document of the model");
    for (const KeptEffects::Batch& batch : kept_.take()) {
      for (TestServer& copy : copies_)
        for_each_record(batch.records,
                        [&](const Record& each) { run_.must(copy.run(args_in(each))[0] != '-'); });
    }
    run_.must(copies_[run_.below(2)].run("json.get k") == text_, "the same by its records");
  }

 private:
  std::string some_name() { return "name" + std::to_string(run_.below(run_.one_in(2) ? 4 : 200)); }
  Tree container(int depth, bool is_wide) {
    Tree tree{run_.one_in(2) ? '[' : '{'};
    for (uint64_t left = is_wide ? 250 : run_.below(5); left > 0; left--) {
      Tree child = is_wide && left < 248 ? Tree{'s', 0, std::string(run_.below(400), 'w')}
                                         : value(depth - 1);
      child.name = some_name();
      if (tree.member(child.name) == nullptr) tree.children.push_back(std::move(child));
    }
    return tree;
  }
  Tree value(int depth = 2) {
    if (depth > 0 && !run_.one_in(3))
      return container(depth, matches_.size() < 4 && run_.one_in(15));
    const char kind = "nbiis"[run_.below(5)];
    return {kind, run_.between(kind == 'b' ? 0 : -200, kind == 'b' ? 1 : 200),
            std::string(run_.below(90), 'x')};
  }

  void choose_path() {
    path_ = "$";
    matches_ = {&root_};
    descends_ = run_.one_in(4);
    if (descends_) {
      path_ += "..";
      matches_.clear();
      root_.add_descendants(matches_);
    }
    for (uint64_t left = descends_ ? 1 : run_.below(3); left > 0; left--) {
      const int64_t index = run_.one_in(4) ? run_.between(-250, 250) : run_.between(-1, 2);
      const std::string name = some_name();
      const bool takes_all = run_.one_in(4);
      path_ += takes_all ? "[*]" : "['" + name + "'," + std::to_string(index) + "]";
      for (Tree* parent : std::exchange(matches_, {})) {
        const int64_t size = std::ssize(parent->children);
        for (int64_t i = 0; Tree & child : parent->children) {
          if (takes_all ||
              (parent->kind == '{' ? child.name == name : i == index || i == index + size))
            matches_.push_back(&child);
          i++;
        }
      }
    }
  }

  // A match comes before those inside it. So from the back, no pointer is used after its end.
  void expect_each(const char* command, Strings argv, char kind,
                   const std::function<std::string(Tree&)>& change) {
    Strings replies(matches_.size(), "nil");
    for (size_t i = matches_.size(); i-- > 0;) {
      if (kind == 0 || matches_[i]->kind == kind) replies[i] = change(*matches_[i]);
    }
    argv.insert(argv.begin(), {command, "k", path_});
    const std::string reply = run_.ask(argv);
    run_.must(std::ranges::count(replies, "") > 0 || kind == 0 ? reply[0] != '-'
                                                               : reply == array(replies));
  }

  void change_scalars() {
    const int64_t by = run_.between(-150, 150);
    const std::string suffix(run_.below(70), 'y');
    run_.server.client.resp = 3;
    expect_each("json.numincrby", {std::to_string(by)}, 'i',
                [&](Tree& t) { return number(t.number += by); });
    expect_each("json.nummultby", {"-1"}, 'i', [&](Tree& t) { return number(t.number *= -1); });
    expect_each("json.toggle", {}, 'b', [&](Tree& t) { return number(t.number ^= 1); });
    expect_each("json.strappend", {'"' + suffix + '"'}, 's',
                [&](Tree& t) { return number(std::ssize(t.letters += suffix)); });
  }

  void change_arrays() {
    const Tree added = value();
    int64_t index = run_.between(0, run_.one_in(2) ? 2 : 250);
    const int64_t last = index + run_.between(-1, 200);
    const auto insert = [&](Tree& t, int64_t at) {
      t.children.insert(t.children.begin() + at, 2, added);
      return number(std::ssize(t.children));
    };
    switch (run_.below(4)) {
      case 0:
        return expect_each("json.arrappend", {added.text(), added.text()}, '[',
                           [&](Tree& t) { return insert(t, std::ssize(t.children)); });
      case 1:
        for (const Tree* match : matches_)
          index = match->kind == '[' ? std::min(index, std::ssize(match->children)) : index;
        return expect_each("json.arrinsert", {std::to_string(index), added.text(), added.text()},
                           '[', [&](Tree& t) { return insert(t, index); });
      case 2:
        return expect_each("json.arrtrim", {std::to_string(index + 1), std::to_string(last + 1)},
                           '[', [&](Tree& t) {
                             for (int64_t i = 0; Tree & child : t.children) {
                               child.is_deleted = i <= index || i > last + 1;
                               i++;
                             }
                             t.sweep();
                             return number(std::ssize(t.children));
                           });
      default:
        expect_each("json.arrpop", {std::to_string(index)}, '[', [&](Tree& t) -> std::string {
          if (t.children.empty()) return "nil";
          Tree& popped = t.children[std::min<size_t>(index, t.children.size() - 1)];
          popped.is_deleted = true;
          return in_quotes(popped.text());
        });
        root_.sweep();
    }
  }

  void change_any() {
    Tree given = value();
    const uint64_t choice = run_.below(4);
    if (matches_.empty() && root_.kind == '{') {
      const std::string name = some_name();
      if (root_.member(name) == nullptr) root_.children.push_back({.name = name});
      root_.member(name)->become(given);
      run_.expect({choice < 2 ? "json.set" : "json.mset", "k", name, given.text()}, "+OK");
    } else if (choice == 0 && path_ != "$") {
      for (Tree* match : matches_) match->is_deleted = true;
      run_.expect({"json.del", "k", path_}, number(root_.sweep()));
      root_.is_deleted = root_.children.empty();
    } else if (choice == 1) {
      expect_each("json.clear", {}, 0, [](Tree& t) {
        t.children.clear();
        t.number *= t.kind != 'i';
        return "";
      });
    } else if (choice == 2 && !descends_ && !matches_.empty()) {
      expect_each("json.merge", {given.text()}, 0, [&](Tree& t) {
        t.merge(given);
        t.sweep();
        return "";
      });
    } else {
      expect_each("json.set", {given.text(), "xx"}, 0, [&](Tree& t) {
        t.become(given);
        return "";
      });
    }
  }

  RandomRun& run_;
  KeptEffects kept_;
  TestServer copies_[2];
  Tree root_;
  std::string text_, path_;
  std::vector<Tree*> matches_;
  bool descends_ = false;
};

TEST_CASE("json: random changes against a plain tree") {
  in_random_runs({"", "json-shared-names no"}, [](RandomRun& run) {
    for (int i = 0; i < 200; i++)
      run.expect({"json.set", std::to_string(i), "$", R"({"name0":0,"name1":0})"}, "+OK");
    JsonModel model(run);
    for (int i = 0; i < 1000; i++) model.step();
  });
}

}  // namespace
}  // namespace cobnut::testing
