// An ArgReader for pipelines, whose arguments are properties and counted parts. Owner: one thread.
#pragma once

#include "search/schema/arg_reader.h"

namespace cobnut::search::aggregation {

inline std::string quoted_name(Bytes name) { return '`' + shown(name) + '`'; }

class PipelineArgs : public ArgReader {
 public:
  explicit PipelineArgs(std::span<const Bytes> args, PipelineArgs* whole = nullptr)
      : ArgReader(args), whole_(whole) {}
  PipelineArgs(const PipelineArgs&) = delete;
  ~PipelineArgs() {
    if (whole_ != nullptr && !ok()) whole_->fail(error().message);
  }

  bool empty() const { return left() == 0; }

  void expect(Bytes keyword) {
    if (!accept(keyword)) fail("Missing required argument " + std::string(keyword));
  }

  void expect_end() {
    if (!empty()) fail("Unknown argument " + quoted_name(peek()));
  }

  // Returns the next argument without its "@".
  std::string property() {
    const Bytes name = arg();
    return std::string(name.substr(name.starts_with('@') ? 1 : 0));
  }

  uint64_t count(int64_t min = 0) { return integer(min, INT64_MAX); }
  // Takes a count and that many arguments. When the part ends, it hands its error to this reader.
  PipelineArgs part() { return PipelineArgs(list(kPartArgsMax), this); }

 private:
  static constexpr size_t kPartArgsMax = 8192;

  PipelineArgs* const whole_;
};

}  // namespace cobnut::search::aggregation
