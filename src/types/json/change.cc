#include "types/json/change.h"

#include <tuple>

#include "base/numbers.h"
#include "types/json/writer.h"

namespace cobnut::json {
namespace {

// It spends nothing, since a change that is being applied may not fail.
Child element_of(Node array, uint32_t index) {
  size_t passed = 0;
  return *find_element(array, index, &passed);
}

void begin_longer_string(Buffer& out, Bytes text, size_t more) {
  if (char* const to = out.room(kScalarRoom)) out.commit(put_string_head(to, text.size() + more));
  out.append(text);
}

}  // namespace

// ---- edits

void Change::note(Edit edit, size_t growth) {
  edit.place = work_.keep(*edit.place);
  edits_.push_back(edit);
  growth_ += growth;
}

void Change::replace(const Place& place, Bytes value) {
  note({Edit::Kind::kReplace, &place, value}, beyond(value.size(), place.value.whole_size()));
}

void Change::extend(const Place& string, Node suffix) {
  note({Edit::Kind::kExtend, &string, suffix.bytes()}, suffix.size());
}

void Change::add(const Place& object, Bytes name, Bytes value) {
  work_.spend_place();
  note({Edit::Kind::kAdd, &object, value, name}, 1 + name.size() + value.size());
}

void Change::insert(const Place& array, uint32_t index, Bytes values, uint32_t count) {
  note({Edit::Kind::kInsert, &array, values, {}, index, count}, values.size());
}

void Change::trim(const Place& array, uint32_t index, uint32_t count) {
  if (count == 0) return replace(array, kPackedEmptyArray);
  note({Edit::Kind::kTrim, &array, {}, {}, index, count}, 0);
}

void Change::remove(const Place& place) {
  root_removals_ += place.depth == 1;
  note({Edit::Kind::kRemove, &place}, 0);
}

// ---- edits become patches

// Each container around a patch gets one too, since its length changes.
void Change::patch(const Place* container, Patch patch) {
  patch.container = container == nullptr ? nullptr : container->value.begin();
  patch.order = static_cast<uint32_t>(patches_.size());
  patches_.push_back(patch);
  if (container == nullptr || std::exchange(container->is_patched, true)) return;
  this->patch(container->parent,
              {.old = container->value.bytes(), .run = container->run, .descends = true});
}

void Change::patch_at_end(const Place& container, Patch patch) {
  patch.run = static_cast<uint32_t>(container.value.runs() - 1);
  const Bytes run = container.value.run(patch.run);
  patch.old = run.substr(run.size());
  this->patch(&container, patch);
}

void Change::cut_elements(const Place& array, uint32_t first, uint32_t end) {
  while (first < end) {
    const Child from = element_of(array.value, first);
    const char *at = from.begin, *const run_end = array.value.run(from.run).end();
    int32_t added = 0;
    for (; first < end && at != run_end; first++, added--) at = Node(at).end();
    patch(&array, {.old = {from.begin, at}, .run = from.run, .added = added});
  }
}

void Change::add_patches(const Edit& edit) {
  const Place& place = *edit.place;
  const Node old = place.value;
  switch (edit.kind) {
    case Edit::Kind::kReplace:
      return patch(place.parent, {.old = old.bytes(), .bytes = edit.values, .run = place.run});
    case Edit::Kind::kRemove:
      return patch(place.parent, {.old = {place.begin, old.end()}, .run = place.run, .added = -1});
    case Edit::Kind::kExtend: {
      const Bytes suffix = Node(edit.values.begin()).text();
      return patch(place.parent,
                   {.old = old.bytes(), .bytes = suffix, .run = place.run, .extends = true});
    }
    case Edit::Kind::kAdd:
      return patch_at_end(place, {.name = edit.name, .bytes = edit.values, .added = 1});
    case Edit::Kind::kInsert: {
      const auto added = static_cast<int32_t>(edit.count);
      if (edit.index == old.count())
        return patch_at_end(place, {.bytes = edit.values, .added = added});
      const Child next = element_of(old, edit.index);
      return patch(
          &place,
          {.old = {next.begin, next.begin}, .bytes = edit.values, .run = next.run, .added = added});
    }
    case Edit::Kind::kTrim:
      cut_elements(place, 0, edit.index);
      return cut_elements(place, edit.index + edit.count, old.count());
  }
}

// ---- patches are applied

bool Change::apply(Document* document, Buffer& out) {
  if (const Edit& first = edits_.front();
      edits_.size() == 1 && first.kind == Edit::Kind::kReplace) {
    const Node old = first.place->value;
    if (old.whole_size() == first.values.size() && old.size() <= kPackedBytesMax &&
        !old.is_branch())
      return put_bytes(const_cast<char*>(old.begin()), first.values), true;
  }
  document_ = document;
  patches_.reserve(2 * edits_.size() + edits_.front().place->depth);
  for (const Edit& edit : edits_) add_patches(edit);
  if (patches_.empty()) return true;
  // At one address an insertion comes first, and what removes a value before what changes it.
  std::ranges::sort(patches_, {}, [](const Patch& each) {
    return std::tuple(each.container, each.run, each.old.data(), !each.old.empty(), each.added >= 0,
                      each.descends, each.order);
  });
  if (root_.is_branch() && patches_.front().descends) return rewrite_branch(root_, out), true;
  rewrite_run(root_.bytes(), patches_of(nullptr), out);
  return false;
}

Change::Patches Change::patches_of(const char* container) const {
  return {std::ranges::lower_bound(patches_, container, {}, &Patch::container),
          std::ranges::upper_bound(patches_, container, {}, &Patch::container)};
}

// Returns by how many children the run has grown.
int64_t Change::rewrite_run(Bytes run, Patches patches, Buffer& out) {
  const char* copied = run.begin();
  int64_t added = 0;
  for (const Patch& each : patches) {
    if (each.old.begin() < copied) continue;  // an earlier patch has covered it
    out.append({copied, each.old.begin()});
    copied = each.old.end();
    added += each.added;
    if (each.descends) {
      rewrite(Node(each.old.begin()), out);
      continue;
    }
    const Node container(each.container);
    if (container && container.is_branch()) free_branches(each);
    if (each.added > 0 && container.is(Kind::kObject))
      write_name(out, each.name, hash_of_name(each.name), naming_);
    if (each.extends) begin_longer_string(out, Node(each.old.begin()).text(), each.bytes.size());
    out.append(each.bytes);
  }
  out.append({copied, run.end()});
  return added;
}

void Change::free_branches(const Patch& patch) {
  const auto free_child = [&](const Child& child) {
    return document_->free_branches(child.value), true;
  };
  if (patch.added < 0) {
    each_in_run(patch.old, Node(patch.container).is(Kind::kObject), free_child);
  } else if (!patch.old.empty()) {
    document_->free_branches(Node(patch.old.begin()));
  }
}

void Change::rewrite(Node container, Buffer& out) {
  if (!container.is_branch()) {
    const size_t begin = begin_container(out);
    const int64_t added = rewrite_run(container.run(0), patches_of(container.begin()), out);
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
  for (Patches rest = patches_of(container.begin()); !rest.empty();) {
    const uint32_t run = rest.front().run;
    const Patches of_run(rest.begin(), std::ranges::upper_bound(rest, run, {}, &Patch::run));
    rest = rest.subspan(of_run.size());
    rewrite_run(container.run(run), of_run, out);
    ASSERT(!out.failed());
    const bool adds = std::ranges::any_of(of_run, [](const Patch& each) { return each.added > 0; });
    branch.set_leaf(run, out.bytes().substr(begin), adds);
    out.cut(begin);
  }
  branch.finish();
}

}  // namespace cobnut::json
