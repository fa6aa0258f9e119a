// Writes one reply into an Output. Commands need not know whether the client speaks RESP2 or RESP3:
// where these differ, as for null, maps and doubles, this class writes the right form. The forms
// are those of Redis 7.0.15. Nothing is written to an output that is cut.
#pragma once

#include <cstdint>
#include <cstring>

#include "base/bytes.h"
#include "base/error_kind.h"
#include "memory/loan.h"
#include "resp/output.h"

namespace cobnut {

class Reply {
 public:
  Reply(Output& out, int resp) : out_(out), resp_(resp) {}

  int resp() const { return resp_; }
  void set_resp(int resp) { resp_ = resp; }  // HELLO, whose own reply is in the new form
  Output& output() { return out_; }

  void simple(Bytes text) {  // +text; REQUIRES: no line break in it
    char* to = out_.reserve(text.size() + 3);
    if (to == nullptr) return;
    *to++ = '+';
    out_.commit(line_end(put(to, text)));
  }
  void ok() { simple("OK"); }
  void error(Bytes text);  // -text, where text starts with its code: "ERR ...", "WRONGTYPE ..."
                           // (base/errors.h)
  // The same for an error that a script has made up. It is no outage, whatever its text is.
  void script_error(Bytes text) {
    error(text);
    error_tag_[0] = static_cast<char>(ErrorKind::kClient);
  }
  // The same for an error that a script hands on: it counts for the script, but not once more for
  // INFO errorstats.
  void error_again(Bytes text) {
    error(text);
    error_tag_[1] = kCountedBefore;
    error_tag_size_ = 2;
  }
  static constexpr char kCountedBefore = '-';
  // Formats like printf; line breaks in client data become spaces, as Redis does.
  void error_format(const char* format, ...) __attribute__((format(printf, 2, 3)));
  void integer(int64_t value) {  // :n
    char* to = out_.reserve(1 + kDigitsMax + 2);
    if (to == nullptr) return;
    *to++ = ':';
    out_.commit(line_end(put_signed(to, value)));
  }
  void bulk(Bytes bytes) {  // $n
    char* to = out_.reserve(bytes.size() + 1 + kDigitsMax + 2 + 2);
    if (to == nullptr) return;
    *to++ = '$';
    to = line_end(put_unsigned(to, bytes.size()));
    out_.commit(line_end(put(to, bytes)));
  }
  // Writes a bulk string of `size` bytes, which fill(char*) puts straight into the output.
  template <typename Fill>
  void bulk_filled(size_t size, const Fill& fill) {
    char* to = out_.reserve(size + 1 + kDigitsMax + 2 + 2);
    if (to == nullptr) return;
    *to++ = '$';
    to = line_end(put_unsigned(to, size));
    fill(to);
    out_.commit(line_end(to + size));
  }
  // Writes a bulk string without copying `bytes`. `loan` is a loan of the block that holds them.
  void bulk(Bytes bytes, Loan loan);
  void bulk_integer(int64_t value);  // the decimal text as a bulk
  void null() { raw(resp_ == 2 ? Bytes("$-1\r\n") : Bytes("_\r\n")); }
  void null_array() { raw(resp_ == 2 ? Bytes("*-1\r\n") : Bytes("_\r\n")); }
  void array(size_t count) { header('*', count); }  // `count` replies must follow
  // 2 * `pairs` replies must follow.
  void map(size_t pairs) { resp_ == 2 ? header('*', 2 * pairs) : header('%', pairs); }
  void set(size_t count) { header(resp_ == 2 ? '*' : '~', count); }
  void push(size_t count) { header(resp_ == 2 ? '*' : '>', count); }
  void attribute(size_t pairs);  // RESP3 only
  void boolean(bool value) {     // :1/:0 or #t/#f
    if (resp_ == 2)
      raw(value ? Bytes(":1\r\n") : Bytes(":0\r\n"));
    else
      raw(value ? Bytes("#t\r\n") : Bytes("#f\r\n"));
  }
  void real(double value);                             // bulk or ,
  void real_text(Bytes text);                          // as real(), of a number in text
  void verbatim(Bytes text, const char extension[3]);  // bulk or =txt:
  void big_number(Bytes digits);                       // bulk or (
  // Whether there was an error, and the tag of the last one (base/error_kind.h).
  bool failed() const { return failed_; }
  Bytes error_tag() const { return {error_tag_, failed_ ? size_t{error_tag_size_} : size_t{0}}; }

 private:
  static constexpr size_t kDigitsMax = 20;  // "-9223372036854775808", "18446744073709551615"

  static char* put(char* to, Bytes bytes) {
    if (!bytes.empty()) memcpy(to, bytes.data(), bytes.size());  // an empty view may point nowhere
    return to + bytes.size();
  }
  static char* line_end(char* to) {
    to[0] = '\r';
    to[1] = '\n';
    return to + 2;
  }
  static char* put_unsigned(char* to, uint64_t value) {
    if (value < 10) {
      *to = static_cast<char>('0' + value);
      return to + 1;
    }
    return put_digits(to, value);
  }
  static char* put_signed(char* to, int64_t value) {
    if (value >= 0) return put_unsigned(to, static_cast<uint64_t>(value));
    *to = '-';
    return put_unsigned(to + 1, -static_cast<uint64_t>(value));
  }
  static char* put_digits(char* to, uint64_t value);
  void raw(Bytes bytes) {  // a few bytes
    char* to = out_.reserve(bytes.size());
    if (to == nullptr) return;
    out_.commit(put(to, bytes));
  }
  void header(char type, size_t count) {
    char* to = out_.reserve(1 + kDigitsMax + 2);
    if (to == nullptr) return;
    *to++ = type;
    out_.commit(line_end(put_unsigned(to, count)));
  }

  void keep_error_tag(Bytes text);

  Output& out_;
  int resp_;
  bool failed_ = false;
  uint8_t error_tag_size_;  // this and the next: only when failed_
  char error_tag_[32];
};

}  // namespace cobnut
