// An ArgReader for pipelines, whose arguments are properties and counted parts. Owner: one thread.
#pragma once

#include "search/schema/arg_reader.h"

namespace cobnut::search::aggregation {

class PipelineArgs : public ArgReader {
 public:
  explicit PipelineArgs(std::span<const Bytes> args, PipelineArgs* whole = nullptr)
      : ArgReader(args), all_(args), whole_(whole) {}
  PipelineArgs(const PipelineArgs&) = delete;
  ~PipelineArgs();

  bool empty() const { return left() == 0; }
  std::span<const Bytes> rest() const { return all_.last(left()); }

  void expect(Bytes keyword);
  void expect_end();
  std::string property();  // without its "@"
  uint64_t count(int64_t min = 0) { return integer(min, INT64_MAX); }
  // Takes a count and that many arguments. When the part ends, it hands its error to this reader.
  PipelineArgs part() { return PipelineArgs(list(kPartArgsMax), this); }

 private:
  static constexpr size_t kPartArgsMax = 8192;

  const std::span<const Bytes> all_;
  PipelineArgs* const whole_;
};

inline std::string quoted_name(Bytes name) { return '`' + shown(name) + '`'; }

}  // namespace cobnut::search::aggregation
