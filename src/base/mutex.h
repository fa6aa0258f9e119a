// A mutex that clang's thread-safety analysis follows: `make lint` fails where a field marked
// GUARDED_BY is touched, or a function marked NEEDS is called, without the mutex. Nothing of it is
// left at run time. g++ ignores the marks.
#pragma once

#include <mutex>

#include "base/spin.h"

#if defined(__clang__)
#define COBNUT_THREAD_SAFETY(attribute) __attribute__((attribute))
#else
#define COBNUT_THREAD_SAFETY(attribute)
#endif

#define GUARDED_BY(mutex) COBNUT_THREAD_SAFETY(guarded_by(mutex))
// On a function: the caller holds the mutex.
#define NEEDS(mutex) COBNUT_THREAD_SAFETY(requires_capability(mutex))

namespace cobnut {

class COBNUT_THREAD_SAFETY(capability("mutex")) Mutex {
 public:
  void lock() COBNUT_THREAD_SAFETY(acquire_capability()) { mutex_.lock(); }
  void unlock() COBNUT_THREAD_SAFETY(release_capability()) { mutex_.unlock(); }
  bool try_lock() COBNUT_THREAD_SAFETY(try_acquire_capability(true)) { return mutex_.try_lock(); }

  // For a mutex that threads often meet at, and hold for less time than it takes to fall asleep.
  void lock_spinning() COBNUT_THREAD_SAFETY(acquire_capability()) {
    constexpr int kPausesMax = 32;  // between two tries; 63 in all, about 3 us
    for (int pauses = 1; pauses <= kPausesMax; pauses *= 2) {
      if (mutex_.try_lock()) return;
      for (int i = 0; i < pauses; i++) spin_pause();
    }
    mutex_.lock();
  }

 private:
  std::mutex mutex_;
};

// Holds a mutex until the end of its scope, and may let go of it in between.
class COBNUT_THREAD_SAFETY(scoped_lockable) MutexLock {
 public:
  explicit MutexLock(Mutex& mutex) COBNUT_THREAD_SAFETY(acquire_capability(mutex)) : lock_(mutex) {}
  struct Spinning {};  // Mutex::lock_spinning()
  MutexLock(Mutex& mutex, Spinning) COBNUT_THREAD_SAFETY(acquire_capability(mutex))
      : lock_((mutex.lock_spinning(), mutex), std::adopt_lock) {}
  ~MutexLock() COBNUT_THREAD_SAFETY(release_capability()) {}
  MutexLock(const MutexLock&) = delete;
  MutexLock& operator=(const MutexLock&) = delete;

  void lock() COBNUT_THREAD_SAFETY(acquire_capability()) { lock_.lock(); }
  void unlock() COBNUT_THREAD_SAFETY(release_capability()) { lock_.unlock(); }

 private:
  std::unique_lock<Mutex> lock_;
};

}  // namespace cobnut
