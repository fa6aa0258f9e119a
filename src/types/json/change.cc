#include "types/json/change.h"

#include <tuple>

#include "base/numbers.h"
#include "types/json/writer.h"

namespace cobnut::json {
namespace {

// It spends nothing, since a change that is being applied must not fail.
Child element_of(Node array, uint32_t index) {
  size_t passed = 0;
  return *find_element(array, index, &passed);
}

Edit edit_at(const Location& location, Edit::Kind kind, const char* value = nullptr) {
  return {location.parent, location.begin, value, location.run, location.index, 1, kind};
}

Edit edit_at_end(const Location& container, Edit::Kind kind, Bytes values, uint32_t index,
                 uint32_t count) {
  const auto run = static_cast<uint32_t>(container.value.runs() - 1);
  return {&container, container.value.run(run).end(), values.begin(), run, index, count, kind};
}

const char* container_of_edit(const Edit& edit) {
  return edit.container == nullptr ? nullptr : edit.container->value.begin();
}

// False: the edit does not replace a value by one of the same size.
bool overwrite_in_place(const Edit& edit) {
  if (edit.kind != Edit::Kind::kReplace) return false;
  const Node old = edit.child().value;
  const Bytes value = Node(edit.values).bytes();
  if (old.is_branch() || old.size() != value.size() || value.size() > kPackedBytesMax) return false;
  put_bytes(const_cast<char*>(old.begin()), value);
  return true;
}

}  // namespace

Bytes Edit::new_values() const {
  const char* end = values;
  for (uint32_t i = 0; values != nullptr && i < count; i++) end = Node(end).end();
  return {values, end};
}

// ---- edits are collected

void Change::note(Edit edit, size_t growth) {
  if (edit.container != nullptr) edit.container = work_.keep(*edit.container);
  edits_.push_back(edit);
  edit_count_++;
  growth_ += growth;
}

void Change::replace(const Location& location, Bytes value) {
  note(edit_at(location, Edit::Kind::kReplace, value.begin()),
       beyond(value.size(), location.value.whole_size()));
}

void Change::extend(const Location& string, Node suffix) {
  note(edit_at(string, Edit::Kind::kExtend, suffix.begin()), suffix.size());
}

void Change::add(const Location& object, Bytes name, Bytes value) {
  work_.spend_location();
  const auto number = static_cast<uint32_t>(names_.size());
  names_.push_back(name);
  note(edit_at_end(object, Edit::Kind::kAdd, value, number, 1), 1 + name.size() + value.size());
}

void Change::insert(const Location& array, uint32_t index, Bytes values, uint32_t count) {
  Edit edit = edit_at_end(array, Edit::Kind::kInsert, values, index, count);
  if (index < array.value.count()) {
    const Child next = element_of(array.value, index);
    edit.at = next.begin;
    edit.run = next.run;
  }
  note(edit, values.size());
}

void Change::trim(const Location& array, uint32_t index, uint32_t count) {
  if (count == 0) return replace(array, kPackedEmptyArray);
  note(edit_at_end(array, Edit::Kind::kTrim, {}, index, count), 0);
}

void Change::remove(const Location& location) {
  root_removals_ += location.depth == 1;
  note(edit_at(location, Edit::Kind::kRemove), 0);
}

// ---- edits are applied

bool Change::apply(Document* document, Buffer& out) {
  // An edit does not know its leaf, so only a rewrite can tell the observers.
  const bool is_observed = document != nullptr && document->is_observed();
  if (edits_.size() == 1 && !is_observed && overwrite_in_place(edits_[0])) return true;
  document_ = document;
  prepare_edits();
  const Edit::Kind of_root = edits_.front().kind;
  if (root_.is_branch() && of_root == Edit::Kind::kDescend) {
    rewrite_branch(root_, out);
    return true;
  }
  rewrite_run(root_.bytes(), edits_in(nullptr), out);
  return root_.is_branch() && of_root == Edit::Kind::kExtend;
}

// A trim becomes a removal in each run that it shortens. Each container around an edit gets one
// too, since its length changes. Then the edits of each container are put in its order.
void Change::prepare_edits() {
  constexpr size_t kUsualEdits = 8;
  edits_.reserve(kUsualEdits);
  for (size_t i = 0; i < edit_count_; i++) {
    const Edit edit = edits_[i];
    if (edit.kind == Edit::Kind::kTrim) {
      cut_elements(*edit.container, 0, edit.index);
      cut_elements(*edit.container, edit.index + edit.count, edit.container->value.count());
    }
    for (const Location* around = edit.container;
         around != nullptr && !std::exchange(around->is_patched, true); around = around->parent)
      edits_.push_back(edit_at(*around, Edit::Kind::kDescend));
  }
  std::erase_if(edits_, [](const Edit& each) { return each.kind == Edit::Kind::kTrim; });
  std::ranges::sort(edits_, {}, [](const Edit& each) {
    return std::tuple(container_of_edit(each), each.run, each.at, each.kind, each.index);
  });
}

void Change::cut_elements(const Location& array, uint32_t first, uint32_t end) {
  while (first < end) {
    Edit cut = edit_at(array.below(element_of(array.value, first)), Edit::Kind::kRemove);
    const bool is_last_run = cut.run + 1 == array.value.runs();
    cut.count = (is_last_run ? end : std::min(end, array.value.first_index(cut.run + 1))) - first;
    first += cut.count;
    edits_.push_back(cut);
  }
}

Change::Edits Change::edits_in(const char* container) const {
  return {std::ranges::lower_bound(edits_, container, {}, container_of_edit),
          std::ranges::upper_bound(edits_, container, {}, container_of_edit)};
}

// Returns by how many children the run has grown.
int64_t Change::rewrite_run(Bytes run, Edits edits, Buffer& out) {
  const char* copied = run.begin();
  int64_t added = 0;
  for (const Edit& each : edits) {
    if (each.at < copied) continue;  // an earlier edit has covered it
    out.append({copied, each.at});
    copied = rewrite_children(each, out);
    if (each.adds()) added += each.count;
    if (each.kind == Edit::Kind::kRemove) added -= each.count;
  }
  out.append({copied, run.end()});
  return added;
}

// Writes what the edit makes of its children, and returns where the old ones end.
const char* Change::rewrite_children(const Edit& edit, Buffer& out) {
  if (edit.kind == Edit::Kind::kAdd)
    write_name(out, added_name(edit), hash_of_name(added_name(edit)), naming_);
  if (edit.adds()) {
    out.append(edit.new_values());
    return edit.at;
  }
  const Child first = edit.child();
  if (edit.kind != Edit::Kind::kRemove) out.append(first.packed_name());
  if (edit.kind == Edit::Kind::kDescend) {
    rewrite(first.value, out);
    return first.value.end();
  }
  if (edit.kind == Edit::Kind::kExtend) {
    rewrite_string(first.value, Node(edit.values).text(), out);
    return first.value.end();
  }
  out.append(edit.new_values());
  const char* end = first.value.begin();  // several children are elements, so no name follows
  for (uint32_t i = 0; i < edit.count; i++, end = Node(end).end()) {
    if (edit.container != nullptr && Node(end).is_branch()) document_->free_branches(Node(end));
  }
  return end;
}

void Change::rewrite_string(Node string, Bytes suffix, Buffer& out) {
  if (string.is_branch()) {
    document_->extend(*string.branch(), suffix);
    return out.append(string.bytes());
  }
  if (char* const to = out.room(kScalarRoom))
    out.commit(put_string_head(to, string.text().size() + suffix.size()));
  out.append(string.text());
  out.append(suffix);
}

void Change::rewrite(Node container, Buffer& out) {
  if (!container.is_branch()) {
    const size_t begin = begin_container(out);
    const int64_t added = rewrite_run(container.run(0), edits_in(container.begin()), out);
    return end_container(out, begin, container.kind(),
                         static_cast<uint32_t>(container.count() + added));
  }
  rewrite_branch(container, out);
  if (container.whole_size() >= kPackedBytesMax / 2) return out.append(container.bytes());
  write_flat(out, container);
  document_->free_branches(container);
}

// It uses `out` as scratch space. Without memory the process ends, as for every Collection.
void Change::rewrite_branch(Node container, Buffer& out) {
  Document::Rewrite branch(*document_, *container.branch());
  const size_t begin = out.size();
  for (Edits rest = edits_in(container.begin()); !rest.empty();) {
    const uint32_t run = rest.front().run;
    const Edits of_run(rest.begin(), std::ranges::upper_bound(rest, run, {}, &Edit::run));
    rest = rest.subspan(of_run.size());
    rewrite_run(container.run(run), of_run, out);
    ASSERT(!out.failed());
    const bool adds = std::ranges::any_of(of_run, &Edit::adds);
    branch.set_leaf(run, out.bytes().substr(begin), adds);
    out.cut(begin);
  }
  branch.finish();
}

}  // namespace cobnut::json
