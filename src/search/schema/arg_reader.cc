#include "search/schema/arg_reader.h"

#include "base/numbers.h"
#include "base/text.h"

namespace cobnut::search {
namespace {

constexpr size_t kShownBytesMax = 100;
constexpr Bytes kMissing = "Expected an argument, but none provided";

template <typename Number>
Number within(ArgReader& args, std::optional<Number> number, Number min, Number max) {
  if (number && min <= *number && *number <= max) return *number;
  args.fail_argument(number ? "Value is outside acceptable bounds"
                            : "Could not convert argument to expected type");
  return min;
}

}  // namespace

std::string shown(Bytes text) {
  return printable(text.substr(0, 2 * kShownBytesMax), kShownBytesMax);
}

std::string not_supported(Bytes what) { return "ERR " + shown(what) + " is not supported"; }

std::optional<size_t> find_name(std::span<const Bytes> names, Bytes arg) {
  for (size_t i = 0; i < names.size(); ++i) {
    if (equal_ignore_case(names[i], arg)) return i;
  }
  return std::nullopt;
}

bool ArgReader::accept(Bytes keyword) {
  if (!equal_ignore_case(peek(), keyword)) return false;
  keyword_ = keyword;
  arg();
  return true;
}

Bytes ArgReader::arg() {
  const Bytes first = peek();
  if (args_.empty()) {
    fail_argument(kMissing);
  } else {
    args_ = args_.subspan(1);
  }
  return first;
}

int64_t ArgReader::integer(int64_t min, int64_t max) {
  return within(*this, parse_int(arg()), min, max);
}

double ArgReader::real(double min, double max) {
  return within(*this, parse_double(arg()), min, max);
}

size_t ArgReader::choice(std::span<const Bytes> names) {
  const std::optional<size_t> found = find_name(names, arg());
  if (!found) fail_argument("Unknown argument");
  return found.value_or(0);
}

std::span<const Bytes> ArgReader::list(size_t size_max) {
  const size_t size = integer(0, size_max);
  if (size > left()) {
    fail_argument(kMissing);
    return {};
  }
  return std::exchange(args_, args_.subspan(size)).first(size);
}

Language ArgReader::language(Bytes error) {
  // Redis has a stemmer of its own for it, and libstemmer has none.
  if (accept("tagalog")) fail(not_supported("LANGUAGE tagalog"));
  const Bytes name = arg();
  const std::optional<Language> found = find_language(name);
  if (equal_ignore_case(name, "chinese")) fail(not_supported("LANGUAGE chinese"));
  if (!found) fail(std::string(error));
  return found.value_or(Language::kEnglish);
}

void ArgReader::fail_argument(Bytes reason) {
  fail("Bad arguments for " + std::string(keyword_) + ": " + std::string(reason));
}

void ArgReader::fail(std::string error) {
  if (ok()) error_ = std::move(error);
  args_ = {};
}

}  // namespace cobnut::search
