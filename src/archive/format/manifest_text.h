// Manifests, bases and the headers of pieces share one text format. Each line has a key and its
// fields, which are quoted like the arguments in redis.conf:
//
//   cobnut-archive 1 "bases/..."     the format, and the name of the object
//   KEY FIELD...
//   sum 1234                         the checksum of all lines before, by aof::sum_of()
//
// A reader ignores keys and trailing fields that it does not know, so later versions may add some.
#pragma once

#include <concepts>
#include <cstdint>
#include <functional>
#include <string>
#include <utility>
#include <vector>

#include "base/bytes.h"
#include "base/numbers.h"
#include "base/quoting.h"
#include "base/result.h"

namespace cobnut::archive {

constexpr int kArchiveFormat = 1;

// Builds such a text line by line. finish() adds the checksum.
class ManifestText {
 public:
  explicit ManifestText(Bytes name) { add("cobnut-archive", kArchiveFormat, name); }

  template <typename... Fields>
  void add(Bytes key, const Fields&... fields) {
    text_ += key;
    (text_.append(" ").append(text_of(fields)), ...);
    text_ += '\n';
  }
  std::string finish();

 private:
  static std::string text_of(Bytes text) { return in_quotes(text); }
  static std::string text_of(std::integral auto number) { return std::to_string(number); }

  std::string text_;
};

// Parses one line of such a text, and remembers whether anything in it was malformed.
class ManifestLine {
 public:
  explicit ManifestLine(std::vector<std::string> words) : words_(std::move(words)) {}

  // Reads the fields and returns true if the line has this key and is well formed. A negative
  // number makes it malformed.
  template <typename... Fields>
  bool read(Bytes key, Fields&... fields) {
    if (words_.empty() || words_[0] != key) return false;
    require(words_.size() > sizeof...(fields));
    [[maybe_unused]] size_t index = 0;
    if (!is_malformed_) (parse(words_[++index], fields), ...);
    return !is_malformed_;
  }
  // Marks the line as malformed unless the condition holds, and returns the condition.
  bool require(bool condition) {
    is_malformed_ |= !condition;
    return condition;
  }
  bool is_malformed() const { return is_malformed_; }

 private:
  static void parse(const std::string& word, std::string& text) { text = word; }
  template <std::integral Number>
  void parse(const std::string& word, Number& number) {
    const std::optional<uint64_t> parsed = parse_uint(word);
    if (require(parsed && std::in_range<Number>(*parsed))) number = static_cast<Number>(*parsed);
  }

  std::vector<std::string> words_;
  bool is_malformed_ = false;
};

// Verifies the checksum, the format and the name in the text, and then visits its other lines.
Status read_manifest(const std::string& name, Bytes text,
                     const std::function<void(ManifestLine&)>& visit);

// These make the errors for an object that is damaged or missing.
Error damaged(const std::string& name, Bytes why);
Error missing(const std::string& name);

}  // namespace cobnut::archive
