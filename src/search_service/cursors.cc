#include "search_service/cursors.h"

#include <algorithm>

#include "base/random.h"

namespace cobnut::search_service {

Result<int64_t> Cursors::open(Owner owner, const Contents& contents,
                              const search::CursorOptions& options, int64_t now_ms) {
  const MutexLock lock(mutex_);
  if (count_locked(owner.index) >= kPerIndexMax)
    return Error{"ERR an index can have at most 128 open cursors"};
  Result<Contents> kept = what_fits(contents);
  RETURN_IF_ERROR(kept);
  int64_t id = 0;  // below 2^53, for JavaScript and Lua
  while (id == 0 || cursors_.contains(id)) id = static_cast<int64_t>(fast_random() >> 20);
  const int64_t idle_ms_max = std::min(options.idle_ms_max.value_or(kIdleMsMax), kIdleMsMax);
  row_bytes_ += kept->row_bytes();
  name_bytes_ += kept->name_bytes();
  memory_.set(row_bytes_ + name_bytes_);
  cursors_.emplace(
      id, Cursor{std::move(owner), std::move(*kept), 0, options.count, idle_ms_max, now_ms});
  return id;
}

Result<Cursors::Contents> Cursors::what_fits(Contents contents) const {
  if (row_bytes_ + contents.row_bytes() > kRowBytesMax) {
    if (contents.recipe == nullptr)
      return Error{"ERR all open cursors together can take at most 256 MiB"};
    contents.table.drop_values();
    contents.has_rows = false;
  }
  if (contents.has_rows) contents.recipe = nullptr;
  if (name_bytes_ + contents.name_bytes() > kNameBytesMax) {
    if (!contents.has_rows)
      return Error{
          "ERR all open cursors together can take at most 256 MiB, and 128 MiB for key names"};
    contents.table.drop_names();
  }
  return contents;
}

std::optional<Cursors::Page> Cursors::read(const Owner& owner, int64_t id, size_t count,
                                           int64_t now_ms) {
  const MutexLock lock(mutex_);
  const auto found = cursors_.find(id);
  if (found == cursors_.end() || found->second.owner != owner) return std::nullopt;
  Cursor& cursor = found->second;
  if (count > 0) cursor.count = count;
  const size_t left = cursor.contents.table.size() - cursor.next;
  Page page{cursor.contents.table, cursor.next, std::min(cursor.count, left), id,
            cursor.contents.recipe};
  if (page.count < cursor.count) page.cursor = 0;  // as on Redis, a full page is never the last
  cursor.next += page.count;
  cursor.used_ms = now_ms;
  if (page.cursor == 0) erase(found);
  return page;
}

bool Cursors::close(const Owner& owner, int64_t id) {
  const MutexLock lock(mutex_);
  const auto found = cursors_.find(id);
  if (found == cursors_.end() || found->second.owner != owner) return false;
  erase(found);
  return true;
}

void Cursors::close_all(Bytes index) {
  const MutexLock lock(mutex_);
  for (auto at = cursors_.begin(); at != cursors_.end();)
    at = at->second.owner.index == index ? erase(at) : std::next(at);
}

void Cursors::tick(int64_t now_ms) {
  std::vector<search::ResultTable> closed;  // before the lock, so that they are freed outside of it
  const MutexLock lock(mutex_);
  for (auto at = cursors_.begin(); at != cursors_.end();)
    at = now_ms - at->second.used_ms > at->second.idle_ms_max ? erase(at) : std::next(at);
  closed.swap(closed_);
}

size_t Cursors::room_for_rows() const {
  const MutexLock lock(mutex_);
  return kRowBytesMax - row_bytes_;
}

size_t Cursors::count() const {
  const MutexLock lock(mutex_);
  return cursors_.size();
}

size_t Cursors::count_of(Bytes index) const {
  const MutexLock lock(mutex_);
  return count_locked(index);
}

size_t Cursors::count_locked(Bytes index) const {
  return std::ranges::count_if(cursors_, [&](auto& at) { return at.second.owner.index == index; });
}

Cursors::All::iterator Cursors::erase(All::iterator at) {
  const Contents& contents = at->second.contents;
  closed_.push_back(contents.table);
  row_bytes_ -= contents.row_bytes();
  name_bytes_ -= contents.name_bytes();
  memory_.set(row_bytes_ + name_bytes_);
  return cursors_.erase(at);
}

}  // namespace cobnut::search_service
