// A WordReader for pipelines, whose arguments are properties and counted parts. Owner: one thread.
#pragma once

#include "search/schema/arg_reader.h"

namespace cobnut::search::aggregation {

class Words : public WordReader {
 public:
  explicit Words(std::span<const Bytes> words, Words* whole = nullptr)
      : WordReader(words), all_(words), whole_(whole) {}
  Words(const Words&) = delete;
  ~Words();

  bool empty() const { return left() == 0; }
  std::span<const Bytes> rest() const { return all_.last(left()); }

  void expect(Bytes keyword);
  void expect_end();
  std::string property();  // without its "@"
  uint64_t count(int64_t min = 0) { return integer(min, INT64_MAX); }
  // Takes a count and that many words. When the part ends, it hands its error to this reader.
  Words part() { return Words(list(kPartWordsMax), this); }

 private:
  static constexpr size_t kPartWordsMax = 8192;

  const std::span<const Bytes> all_;
  Words* const whole_;
};

inline std::string quoted_name(Bytes name) { return '`' + shown(name) + '`'; }

}  // namespace cobnut::search::aggregation
