// Reads the parts of the RDB format from untrusted bytes. The first thing that is wrong is kept:
// from then on every read gives 0 or nothing, so that a caller looks at failed() once, after it has
// read what belongs together. Loops over a count end, since count() is bounded by the bytes left.
//
// Owner: one command. Allocates only for compressed text.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>

#include "base/bytes.h"

namespace cobnut::rdb {

// Bytes that come into memory while they are read, as those of a large file. Each has its address
// from the beginning.
class LazyBytes {
 public:
  LazyBytes() = default;
  virtual ~LazyBytes() = default;
  LazyBytes(const LazyBytes&) = delete;
  LazyBytes& operator=(const LazyBytes&) = delete;

  Bytes all() const { return all_; }  // also those that are not there yet
  // Returns where the bytes end that are there now: not before `end`, unless they can't be had.
  virtual const char* bring(const char* end) = 0;
  // Bytes before `end` will not be read again, and give back their memory.
  virtual void forget(const char* end) = 0;

 protected:
  Bytes all_;  // fixed after construction
};

class Reader {
 public:
  explicit Reader(Bytes bytes) : rest_(bytes) {}
  explicit Reader(LazyBytes& bytes) : rest_(bytes.all().substr(0, 0)), lazy_(&bytes) {}

  bool failed() const { return failed_; }
  void fail() {
    failed_ = true;
    rest_ = {};
    lazy_ = nullptr;
  }
  size_t left() const {
    if (lazy_ == nullptr) return rest_.size();
    return static_cast<size_t>(lazy_->all().end() - rest_.begin());
  }

  // A compressed text then fails unless the process can spare the memory for it and for a copy.
  void reserve_expansions() { reserves_ = true; }
  bool lacks_memory() const { return lacks_memory_; }
  size_t expanded_bytes() const { return expanded_bytes_; }  // the sum over the compressed texts

  // Frees the bytes that were read, if they are lazy. That invalidates all views of them.
  void forget_read() {
    if (lazy_ != nullptr) lazy_->forget(rest_.data());
  }

  Bytes raw(size_t bytes);
  uint8_t byte() { return fixed<uint8_t>(); }
  template <typename Number>  // little endian
  Number fixed() {
    Number value{};
    const Bytes bytes = raw(sizeof(Number));
    if (!failed_) __builtin_memcpy(&value, bytes.data(), sizeof(Number));
    return value;
  }
  uint64_t length();
  // A length that says how many things follow, each of at least `bytes_each`.
  size_t count(size_t bytes_each);
  // A string in any of its forms; a view of the payload or of `scratch`, which must stay.
  Bytes text(std::string* scratch) {
    const size_t bytes = rest_.empty() ? kShortTextEnd : static_cast<unsigned char>(rest_[0]);
    if (bytes >= kShortTextEnd || bytes >= rest_.size()) return any_text(scratch);
    const Bytes taken = rest_.substr(1, bytes);
    rest_.remove_prefix(1 + bytes);
    return taken;
  }
  // The length of the next string, which is passed over and not decompressed.
  size_t skip_text();
  // Bytes that the next strings take, as they stand there.
  size_t bytes_of_texts(size_t texts) const {
    Reader ahead = *this;
    for (; texts > 0 && !ahead.failed(); texts--) ahead.skip_text();
    return left() - ahead.left();
  }
  double double_text();  // as in ValueType::kZset: its text, or a byte for nan, inf, -inf
  double double_binary() { return fixed<double>(); }

 private:
  bool bring(size_t bytes);  // so that rest_ has so many; false: there are fewer

  // The first byte of a length is `first`; false for one of the special forms.
  bool length_from(uint8_t first, uint64_t* length);
  static constexpr size_t kShortTextEnd = 64;  // its length is the first byte
  Bytes any_text(std::string* scratch);
  Bytes special_text(uint8_t form, std::string* scratch);
  // What follows kSpecialLzf; the text is of `text_bytes`. Empty: failed.
  Bytes compressed_text(uint64_t* text_bytes);

  Bytes rest_;                 // the unread bytes that are in memory
  LazyBytes* lazy_ = nullptr;  // nullptr: all is there
  size_t expanded_bytes_ = 0;
  bool failed_ = false, reserves_ = false, lacks_memory_ = false;
};

}  // namespace cobnut::rdb
