// One change of a document, at any number of locations. The edits are first collected, and nothing
// is written. The caller then checks size() and depth(), and applies either all edits in one pass
// or none. Locations may be nested. An edit inside a removed or replaced value has no effect.
//
// REQUIRES: no location gets two edits, except that an object may get several members with
// different names. New values have no branches, lie outside the document, and outlive the Change.
//
// Cost: one copy of the packed document, or of one leaf in each branch on the path to a location.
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

// One edit of a Change. To stay small for paths with millions of matches, it stores only the
// Location of its container, and not its own.
struct Edit {
  // Edits at one address are applied in this order. kDescend exists only inside of apply().
  enum class Kind : uint8_t { kAdd, kInsert, kRemove, kReplace, kExtend, kTrim, kDescend };

  const Location* container;  // nullptr if the edit applies to the root
  const char* at;             // where the child begins, or where new children go
  const char* values;         // the new packed values, one after another
  uint32_t run;
  uint32_t index;  // same as Child::index, but for kAdd an index into Change::names_
  uint32_t count;  // number of children affected; for kTrim, number of children kept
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
  // REQUIRES: the object has no member with this name.
  void add(const Location& object, Bytes name, Bytes value);
  void insert(const Location& array, uint32_t index, Bytes values, uint32_t count);
  // Keeps only the `count` elements from `index` on.
  void trim(const Location& array, uint32_t index, uint32_t count);
  void remove(const Location& location);  // REQUIRES: the location is not the root
  // Records the nesting depth that a new value reaches.
  void note_depth(uint32_t depth) { depth_ = std::max(depth_, depth); }

  std::span<const Edit> edits() const { return edits_; }  // apply() invalidates the result
  Bytes added_name(const Edit& edit) const { return names_[edit.index]; }
  size_t edit_count() const { return edit_count_; }
  uint32_t depth() const { return depth_; }
  bool grows() const { return growth_ > 0; }
  size_t growth() const { return growth_; }  // an upper bound, in bytes
  // Returns an upper bound on the size of the document after the change.
  size_t size() const { return root_.whole_size() + growth_; }
  // Returns true if remove() was called for every child of the root.
  bool empties_root() const { return root_removals_ > 0 && root_removals_ == root_.count(); }

  // Applies all edits, which invalidates all Locations. Returns true if the document was changed in
  // place. Otherwise the document is unchanged, and `out` holds the new one without branches,
  // unless `out` has failed. `document` is nullptr if the value is a blob.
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

// Merges a patch into the values at these locations, as RFC 7396 defines. If the edits for two
// locations collide, the earlier location wins.
void merge(Change& change, std::span<const Location* const> locations, Node patch, Work& work);

}  // namespace cobnut::json
