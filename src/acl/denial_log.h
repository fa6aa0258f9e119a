// ACL LOG: the latest logins and commands that were refused, and how many there were. Any thread.
// One mutex guards the entries, and only refusals and ACL LOG take it.
#pragma once

#include <atomic>
#include <cstdint>
#include <deque>
#include <string>
#include <vector>

#include "base/bytes.h"
#include "base/mutex.h"

namespace cobnut::acl {

// If the selectors of a user refuse a request for several reasons, the last of these is reported.
enum class Reason : uint8_t { kAuth, kCommand, kKey, kChannel, kCertificate };
constexpr size_t kReasons = 5;

class DenialLog {
 public:
  static constexpr int64_t kJoinsWithinMs = 60'000;
  static constexpr size_t kJoinsAmong = 10;      // only this many of the newest are compared
  static constexpr size_t kTextBytesMax = 1024;  // a longer key or name is truncated

  struct Entry {
    Reason reason;
    Bytes context;  // "toplevel", "multi" or "lua": a constant
    std::string object, user, client;
    uint64_t id = 0, count = 1;
    int64_t created_ms = 0, updated_ms = 0;  // Unix time
  };

  // If an equal entry was updated in the last minute, its count rises and it becomes the newest.
  void add(Reason reason, Bytes context, Bytes object, Bytes user, std::string client,
           int64_t now_ms);
  std::vector<Entry> newest(size_t count);
  void clear();
  // Sets acllog-max-len. The next refusal drops the excess entries.
  void set_length_max(size_t entries) { length_max_.store(entries); }

  // For INFO.
  uint64_t count(Reason reason) const { return counts_[static_cast<size_t>(reason)].load(); }
  void reset_counts();

 private:
  std::atomic<uint64_t> counts_[kReasons] = {};
  std::atomic<size_t> length_max_{0};
  Mutex mutex_;
  std::deque<Entry> entries_ GUARDED_BY(mutex_);  // the newest first
  uint64_t next_id_ GUARDED_BY(mutex_) = 0;
};

}  // namespace cobnut::acl
