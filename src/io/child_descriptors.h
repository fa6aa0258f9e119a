// The file descriptors that a child of posix_spawn() gets, with any C library.
#pragma once

#include <spawn.h>

#include <vector>

#include "base/descriptor.h"

namespace cobnut {

class ChildDescriptors {
 public:
  static constexpr int kNumberMax = 3;

  ChildDescriptors();
  ChildDescriptors(const ChildDescriptors&) = delete;
  ChildDescriptors& operator=(const ChildDescriptors&) = delete;
  ~ChildDescriptors();

  // The child gets `descriptor` as `number`. Returns 0 or an errno. REQUIRES: number <= kNumberMax
  [[nodiscard]] int pass(int descriptor, int number);
  // The child inherits no descriptor from `first` on. REQUIRES: no pass() follows
  void close_from(int first);

  const posix_spawn_file_actions_t* actions() const { return &actions_; }

 private:
  posix_spawn_file_actions_t actions_;
  std::vector<Descriptor> copies_;
};

}  // namespace cobnut
