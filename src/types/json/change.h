// One change of a document, at any number of places. Its edits are first collected, and nothing is
// written. The caller then looks at size() and depth(), and applies all of them in one pass, or
// none. Places may lie inside each other, and an edit inside a value that goes has no effect.
//
// REQUIRES: no place gets two edits, except an object that gets members of different names. New
// values have no branches, lie outside of the document, and outlive the Change.
//
// Cost: a copy of the packed document, or of one leaf in each branch on the way to a place.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <span>
#include <vector>

#include "types/json/buffer.h"
#include "types/json/document.h"
#include "types/json/work.h"

namespace cobnut::json {

// A path may have millions of matches, so an edit keeps only the place of its container.
struct Edit {
  // Edits at one address are applied in this order. kDescend exists only inside of apply().
  enum class Kind : uint8_t { kAdd, kInsert, kRemove, kReplace, kExtend, kTrim, kDescend };

  const Location* container;  // nullptr: it concerns the root
  const char* at;             // where the child begins, or where new children go
  const char* values;         // one after another
  uint32_t run;
  uint32_t index;  // as in Child. For kAdd, it numbers the names of the Change
  uint32_t count;  // of the children that it concerns. For kTrim, of those that stay
  Kind kind;

  bool adds() const { return kind <= Kind::kInsert; }
  bool is_in_object() const {
    return container != nullptr && container->value.is(json::Kind::kObject);
  }
  Child child() const { return {at, is_in_object(), run, index}; }  // REQUIRES: !adds()
  Bytes new_values() const;
};
static_assert(sizeof(Edit) == 40);

class Change {
 public:
  Change(Node root, const Naming& naming, Work& work)
      : root_(root), naming_(naming), work_(work), edits_(work.memory()), names_(work.memory()) {}

  void replace(const Location& location, Bytes value);
  void extend(const Location& string, Node suffix);
  void add(const Location& object, Bytes name, Bytes value);  // REQUIRES: it lacks the name
  void insert(const Location& array, uint32_t index, Bytes values, uint32_t count);
  void trim(const Location& array, uint32_t index, uint32_t count);  // only these elements stay
  void remove(const Location& location);                             // REQUIRES: it is not the root
  void note_depth(uint32_t depth) { depth_ = std::max(depth_, depth); }  // that a new value reaches

  std::span<const Edit> edits() const { return edits_; }  // void after apply()
  Bytes added_name(const Edit& edit) const { return names_[edit.index]; }
  size_t edit_count() const { return edit_count_; }
  uint32_t depth() const { return depth_; }
  bool grows() const { return growth_ > 0; }
  size_t size() const { return root_.whole_size() + growth_; }  // afterwards, at most
  // Whether remove() was called for every child of the root.
  bool empties_root() const { return root_removals_ > 0 && root_removals_ == root_.count(); }

  // True: the document has changed where it is. False: it is as before, and `out` has the new one
  // without branches, or has failed. `document`: nullptr for a blob. All places are void then.
  bool apply(Document* document, Buffer& out);

 private:
  using Edits = std::span<const Edit>;

  void note(Edit edit, size_t growth);
  void prepare_edits();
  void cut_elements(const Location& array, uint32_t first, uint32_t end);

  Edits edits_in(const char* container) const;
  void rewrite(Node container, Buffer& out);
  void rewrite_branch(Node container, Buffer& out);
  int64_t rewrite_run(Bytes run, Edits edits, Buffer& out);
  const char* rewrite_children(const Edit& edit, Buffer& out);
  void rewrite_string(Node string, Bytes suffix, Buffer& out);

  const Node root_;
  const Naming naming_;
  Work& work_;
  std::pmr::vector<Edit> edits_;
  std::pmr::vector<Bytes> names_;
  Document* document_ = nullptr;
  size_t growth_ = 0, edit_count_ = 0;
  uint32_t depth_ = 0, root_removals_ = 0;
};

// Merges a patch into the values at these places, by RFC 7396. If the edits for two of them
// collide, the earlier place wins.
void merge(Change& change, std::span<const Location* const> locations, Node patch, Work& work);

}  // namespace cobnut::json
