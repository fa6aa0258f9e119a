// The file descriptors that a child of posix_spawn() gets, with any C library.
#pragma once

#include <dirent.h>
#include <fcntl.h>
#include <spawn.h>

#include <vector>

#include "base/assert.h"
#include "base/descriptor.h"
#include "base/numbers.h"

namespace cobnut {

class ChildDescriptors {
 public:
  ChildDescriptors() { posix_spawn_file_actions_init(&actions_); }
  ~ChildDescriptors() { posix_spawn_file_actions_destroy(&actions_); }

  // The child gets `descriptor` as `number`. Returns 0 or an errno.
  // A low descriptor goes by way of a copy, because an earlier action may overwrite it. Also, glibc
  // before 2.29 keeps close-on-exec if a descriptor already has its number.
  [[nodiscard]] int pass(int descriptor, int number) {
    ASSERT(number <= kNumberMax);
    if (descriptor <= kNumberMax) {
      descriptor = fcntl(descriptor, F_DUPFD_CLOEXEC, kNumberMax + 1);
      if (descriptor < 0) return errno;
      copies_.emplace_back(descriptor);
    }
    return posix_spawn_file_actions_adddup2(&actions_, descriptor, number);
  }

  // The child inherits no descriptor from `first` on. REQUIRES: no pass() follows
  void close_from(int first) {
#ifdef COBNUT_HAS_SPAWN_CLOSEFROM
    posix_spawn_file_actions_addclosefrom_np(&actions_, first);
#else
    // This misses a file that another thread opens meanwhile without close-on-exec.
    DIR* const listing = opendir("/proc/self/fd");
    if (listing == nullptr) return;
    while (const dirent* entry = readdir(listing)) {
      const int descriptor = static_cast<int>(parse_int(entry->d_name).value_or(-1));
      if (descriptor >= first) posix_spawn_file_actions_addclose(&actions_, descriptor);
    }
    closedir(listing);
#endif
  }

  const posix_spawn_file_actions_t* actions() const { return &actions_; }

 private:
  static constexpr int kNumberMax = 3;

  posix_spawn_file_actions_t actions_;
  std::vector<Descriptor> copies_;
};

}  // namespace cobnut
