#include "acl/denial_log.h"

#include <algorithm>
#include <cstdlib>

namespace cobnut::acl {

void DenialLog::add(Reason reason, Bytes context, Bytes object, Bytes user, std::string client,
                    int64_t now_ms) {
  counts_[static_cast<size_t>(reason)].fetch_add(1);
  Entry entry{.reason = reason,
              .context = context,
              .object = std::string(object.substr(0, kTextBytesMax)),
              .user = std::string(user.substr(0, kTextBytesMax)),
              .client = std::move(client),
              .created_ms = now_ms,
              .updated_ms = now_ms};
  const MutexLock guard(mutex_);
  const auto end =
      entries_.begin() + static_cast<ptrdiff_t>(std::min(entries_.size(), kJoinsAmong));
  const auto same = std::find_if(entries_.begin(), end, [&](const Entry& old) {
    return old.reason == reason && old.context == context && old.object == entry.object &&
           old.user == entry.user && std::abs(now_ms - old.updated_ms) <= kJoinsWithinMs;
  });
  if (same == end) {
    entry.id = next_id_++;
  } else {
    entry.id = same->id;
    entry.count = same->count + 1;
    entry.created_ms = same->created_ms;
    entries_.erase(same);
  }
  entries_.push_front(std::move(entry));
  while (entries_.size() > length_max_.load()) entries_.pop_back();
}

std::vector<DenialLog::Entry> DenialLog::newest(size_t count) {
  const MutexLock guard(mutex_);
  return {entries_.begin(),
          entries_.begin() + static_cast<ptrdiff_t>(std::min(count, entries_.size()))};
}

void DenialLog::clear() {
  const MutexLock guard(mutex_);
  entries_.clear();
}

void DenialLog::reset_counts() {
  for (std::atomic<uint64_t>& count : counts_) count.store(0);
}

}  // namespace cobnut::acl
