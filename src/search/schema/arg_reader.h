// Reads the arguments of a command from left to right. The first error is kept, and ends the
// arguments. So a parser reads on without checks, and asks ok() once. Owner: one thread.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>

#include "base/bytes.h"
#include "base/result.h"
#include "search/text/language.h"

namespace cobnut::search {

std::string shown(Bytes text);  // a client's text in an error: short, and on one line
std::string not_supported(Bytes what);

// The position of `arg` among `names`, in any case.
std::optional<size_t> find_name(std::span<const Bytes> names, Bytes arg);

class ArgReader {
 public:
  explicit ArgReader(std::span<const Bytes> args) : args_(args) {}

  size_t left() const { return args_.size(); }
  std::span<const Bytes> rest() const { return args_; }
  Bytes peek(size_t ahead = 0) const { return ahead < left() ? args_[ahead] : ""; }
  bool accept(Bytes keyword);  // takes the next argument if it is this one, in any case

  // The errors of these name the keyword that was last accepted.
  Bytes arg();
  int64_t integer(int64_t min, int64_t max);
  double real(double min, double max);
  size_t choice(std::span<const Bytes> names);
  std::span<const Bytes> list(size_t size_max);  // a count, then as many arguments
  Language language(Bytes error);
  void fail_argument(Bytes reason);

  void fail(std::string error);
  bool ok() const { return error_.empty(); }
  Error error() const { return {error_}; }

 private:
  std::span<const Bytes> args_;
  Bytes keyword_ = "the command";
  std::string error_;
};

}  // namespace cobnut::search
