// Turns profiling on for a part of a task. Owner: the task.
#pragma once

#include <utility>

#include "search/explain/profiler.h"
#include "search_service/search_task.h"

namespace cobnut::search_service {

// While it lives, it is the profiler of its task.
class Profiling : public search::Profiler {
 public:
  explicit Profiling(SearchTask& task) : task_(task), outer_(std::exchange(task.profiler, this)) {}
  Profiling(const Profiling&) = delete;
  Profiling& operator=(const Profiling&) = delete;
  ~Profiling() { task_.profiler = outer_; }

 private:
  SearchTask& task_;
  search::Profiler* const outer_;
};

}  // namespace cobnut::search_service
