#include "resp/parser.h"

#include <algorithm>
#include <bit>
#include <cstring>

#include "base/assert.h"
#include "base/quoting.h"

namespace cobnut {
namespace {

constexpr size_t kBulkLeast = 6;  // bytes: "$0\r\n\r\n"
constexpr ptrdiff_t kLineMax = ParserLimits::kInlineMax;

// Strict decimal of up to 19 digits: no '+', no leading zero, no "-0" (Redis's string2ll).
bool parse_number(Bytes text, int64_t* value) {
  const bool negative = !text.empty() && text[0] == '-';
  if (negative) text.remove_prefix(1);
  if (text.empty() || text.size() > 19) return false;
  if (text[0] == '0') {
    *value = 0;
    return text.size() == 1 && !negative;
  }
  uint64_t number = 0;
  for (char c : text) {
    if (c < '0' || c > '9') return false;
    number = number * 10 + static_cast<uint64_t>(c - '0');
  }
  if (number > static_cast<uint64_t>(INT64_MAX) + negative) return false;
  *value = static_cast<int64_t>(negative ? -number : number);
  return true;
}

// The first four bytes of a header line, as one load gives them.
constexpr uint32_t head_of(uint32_t type, uint32_t second, uint32_t third, uint32_t fourth) {
  static_assert(std::endian::native == std::endian::little);
  return type | second << 8 | third << 16 | fourth << 24;
}

// Reads a usual header line: `kType`, one to nine digits and the line end. Moves `at` past it.
// False: it is another line, or incomplete. REQUIRES: kBulkLeast bytes follow `at`.
template <char kType>
[[gnu::always_inline]] inline bool read_usual_header(const char*& at, const char* end,
                                                     size_t* value) {
  const auto head = load_as<uint32_t>(at);
  // The rotation makes a large number of any difference in the other three bytes.
  if (const uint32_t digit = std::rotr(head - head_of(kType, '0', '\r', '\n'), 8); digit <= 9) {
    *value = digit;
    at += 4;
    return true;
  }
  const uint32_t tens = (head & head_of(0xff, 0xff, 0, 0)) - head_of(kType, '1', 0, 0);
  size_t number = std::rotr(tens, 8);
  if (number++ > 8) return false;
  if (const uint32_t ones = (head >> 16) - head_of('0', '\r', 0, 0); ones <= 9) [[likely]] {
    *value = number * 10 + ones;
    at += 5;
    return true;
  }
  for (const char* next = at + 2; end - next >= 3 && number < 100'000'000;) {
    const auto digit = static_cast<uint8_t>(*next++ - '0');
    if (digit > 9) return false;
    number = number * 10 + digit;
    if (*next != '\r') continue;
    *value = number;
    at = next + 2;
    return true;
  }
  return false;
}

// One argument of an inline request, as Redis's sdssplitargs. `at` stands on its first byte. False:
// unbalanced quotes.
bool split_arg(const char*& at, const char* end, Arena& arena, Bytes* arg) {
  const char* const begin = at;
  auto ends_word = [](char c) { return c == ' ' || c == '\n' || c == '\r' || c == '\t'; };
  while (at < end && !ends_word(*at) && *at != '"' && *at != '\'') at++;
  if (at == end || ends_word(*at)) {
    *arg = Bytes(begin, static_cast<size_t>(at - begin));
    return true;
  }
  // Only what is decoded is taken: a line of many quoted arguments stays linear in its size.
  char* const decoded = arena.window(static_cast<size_t>(end - begin)).begin;
  char* to = decoded + (at - begin);
  memcpy(decoded, begin, static_cast<size_t>(at - begin));
  // A quoted part may begin inside an argument, and always ends it.
  at = decode_quoted(*at, at + 1, end, &to);
  *arg = Bytes(decoded, static_cast<size_t>(to - decoded));
  arena.advance(to);
  return at != nullptr;
}

}  // namespace

// What resume() has found. It is kept while the request is incomplete, or has placed arguments.
struct RequestParser::Partial {
  struct ArgRange {
    size_t offset;
    size_t size;
    const char* place = nullptr;  // where it lies, if not in the request's bytes
  };
  int64_t count;               // arguments of the request
  size_t parsed;               // bytes up to the first argument that is not in `argv`
  std::vector<ArgRange> argv;  // grows as arguments arrive, whatever the count promised
  bool placed = false;         // some of them
};

void RequestParser::FreePartial::operator()(Partial* partial) const { delete partial; }

void RequestParser::reset() {
  partial_.reset();
  wanted_ = 0;
}

size_t RequestParser::heap_bytes() const {
  return partial_ ? sizeof(Partial) + partial_->argv.capacity() * sizeof(Partial::ArgRange) : 0;
}

// Nearly every request is complete, has usual headers, and is far below the limits. False: this one
// is not.
[[gnu::always_inline]] inline bool RequestParser::read_usual(Bytes data, const ParserLimits& limits,
                                                             Arena& arena) {
  if (data.size() < kBulkLeast || partial_ != nullptr || limits.unauthenticated) return false;
  const char* at = data.data();
  const char* const end = at + data.size();
  size_t count;
  if (!read_usual_header<'*'>(at, end, &count) || count == 0) return false;
  // At most 16 / 6 bytes of arguments for each byte that arrived.
  if (count * kBulkLeast > data.size() || static_cast<int64_t>(count) > limits.args_max)
    return false;
  const std::span<Bytes> argv(arena.allocate_array<Bytes>(count), count);
  argv_ = argv;
  for (Bytes& arg : argv) {
    size_t size;
    if (at > end - kBulkLeast || !read_usual_header<'$'>(at, end, &size) ||
        size + 2 > static_cast<size_t>(end - at)) [[unlikely]]
      return false;
    arg = Bytes(at, size);
    at += size + 2;
  }
  consumed_ = static_cast<size_t>(at - data.data());
  return consumed_ <= limits.bulk_bytes_max;
}

RequestParser::Outcome RequestParser::next(Bytes data, const ParserLimits& limits, Arena& arena) {
  wanted_ = 0;
  if (read_usual(data, limits, arena)) [[likely]]
    return Outcome::kRequest;
  return read_unusual(data, limits, arena);
}

[[gnu::noinline]] RequestParser::Outcome RequestParser::read_unusual(Bytes data,
                                                                     const ParserLimits& limits,
                                                                     Arena& arena) {
  argv_ = {};
  consumed_ = 0;
  if (data.empty()) return Outcome::kIncomplete;
  if (data[0] != '*') return inline_request(data, arena);
  return partial_ != nullptr ? resume(data, limits, arena) : multibulk(data, limits, arena);
}

// A short request that is incomplete is only checked for errors, so it takes no memory. resume()
// reads all others.
RequestParser::Outcome RequestParser::multibulk(Bytes data, const ParserLimits& limits,
                                                Arena& arena) {
  const char* const end = data.data() + data.size();
  const char* at = data.data() + 1;
  int64_t count = 0;
  const Line line = read_line(at, end, &count);
  if (const Outcome outcome = check_count(line, count, limits); outcome != Outcome::kRequest)
    return outcome;
  const auto count_bytes = static_cast<size_t>(at - data.data());
  if (count <= 0) {  // Redis skips it without a reply
    consumed_ = count_bytes;
    return Outcome::kRequest;
  }
  for (int64_t i = 0; i < count && static_cast<size_t>(at - data.data()) < kResumeBytes; i++) {
    int64_t size;
    const Outcome outcome = bulk_header(at, end, limits, arena, &size);
    if (outcome != Outcome::kRequest) return outcome;
    if (static_cast<size_t>(size) >= kBigArg) break;
    if (awaits_bulk(data, at, size)) return Outcome::kIncomplete;
    at += size + 2;
  }
  partial_.reset(new Partial{count, count_bytes, {}});
  return resume(data, limits, arena);
}

// The number up to CR; `at` moves past the line. As in Redis any byte may stand for the LF.
[[gnu::noinline]] RequestParser::Line RequestParser::read_line(const char*& at, const char* end,
                                                               int64_t* value) {
  const char* const line = at - 1;  // with its '*' or '$', which count for the limit
  const ptrdiff_t size = std::min(end - line, kLineMax + 1);
  const auto* cr = static_cast<const char*>(memchr(line, '\r', static_cast<size_t>(size)));
  if (cr == nullptr) return size > kLineMax ? Line::kTooLong : Line::kIncomplete;
  if (end - cr < 2) return Line::kIncomplete;
  if (cr == line || !parse_number({at, static_cast<size_t>(cr - at)}, value))
    return Line::kMalformed;
  at = cr + 2;
  return Line::kValue;
}

// kRequest: go on.
RequestParser::Outcome RequestParser::check_count(Line line, int64_t count,
                                                  const ParserLimits& limits) {
  if (line == Line::kIncomplete) return Outcome::kIncomplete;
  if (line == Line::kTooLong) return fail("ERR Protocol error: too big mbulk count string");
  if (line == Line::kMalformed || count > limits.args_max) {
    return fail("ERR Protocol error: invalid multibulk length");
  }
  if (limits.unauthenticated && count > ParserLimits::kUnauthenticatedArgsMax) {
    return fail("ERR Protocol error: unauthenticated multibulk length");
  }
  return Outcome::kRequest;
}

// kRequest: `at` stands after the header "$size\r\n".
[[gnu::noinline]] RequestParser::Outcome RequestParser::bulk_header(const char*& at,
                                                                    const char* end,
                                                                    const ParserLimits& limits,
                                                                    Arena& arena, int64_t* size) {
  if (at == end) return Outcome::kIncomplete;
  const char type = *at;
  const char* behind = at;
  size_t usual = 0;
  const bool is_usual =
      static_cast<size_t>(end - at) >= kBulkLeast && read_usual_header<'$'>(behind, end, &usual);
  *size = static_cast<int64_t>(usual);
  const Line line = is_usual ? Line::kValue : read_line(++behind, end, size);
  if (line == Line::kIncomplete) return Outcome::kIncomplete;
  if (line == Line::kTooLong) return fail("ERR Protocol error: too big bulk count string");
  if (type != '$') {
    constexpr char kText[] = "ERR Protocol error: expected '$', got '?'";
    auto* text = static_cast<char*>(arena.allocate(sizeof kText));
    memcpy(text, kText, sizeof kText);
    text[sizeof kText - 3] = type;
    return fail(text);
  }
  if (line == Line::kMalformed || *size < 0 ||
      static_cast<uint64_t>(*size) > limits.bulk_bytes_max) {
    return fail("ERR Protocol error: invalid bulk length");
  }
  if (limits.unauthenticated &&
      static_cast<uint64_t>(*size) > ParserLimits::kUnauthenticatedBulkMax) {
    return fail("ERR Protocol error: unauthenticated bulk length");
  }
  at = behind;
  return Outcome::kRequest;
}

// Whether the bulk string that begins at `at` is incomplete. Then wanted() and arriving() are set.
bool RequestParser::awaits_bulk(Bytes data, const char* at, int64_t size) {
  const auto begin = static_cast<size_t>(at - data.data());
  const size_t end = begin + static_cast<size_t>(size) + 2;
  if (end <= data.size()) return false;
  arriving_ = begin;
  wanted_ = end;
  return true;
}

void RequestParser::place(const char* arg) {
  ASSERT(partial_ != nullptr && wanted_ >= arriving_ + 2 + kBigArg);
  partial_->argv.push_back({arriving_, wanted_ - arriving_ - 2, arg});
  partial_->parsed = wanted_ = arriving_ + 2;
  partial_->placed = true;
}

[[gnu::noinline]] RequestParser::Outcome RequestParser::resume(Bytes data,
                                                               const ParserLimits& limits,
                                                               Arena& arena) {
  Partial& partial = *partial_;
  if (partial.parsed > data.size()) {  // the CRLF after a placed argument is incomplete
    ASSERT(partial.placed);
    wanted_ = partial.parsed;
    arriving_ = wanted_ - 2;
    return Outcome::kIncomplete;
  }
  const char* const end = data.data() + data.size();
  const char* at = data.data() + partial.parsed;
  while (partial.argv.size() < static_cast<size_t>(partial.count)) {
    int64_t size;
    const Outcome outcome = bulk_header(at, end, limits, arena, &size);
    if (outcome != Outcome::kRequest) return outcome;
    if (awaits_bulk(data, at, size)) return Outcome::kIncomplete;
    partial.argv.push_back({static_cast<size_t>(at - data.data()), static_cast<size_t>(size)});
    at += size + 2;
    partial.parsed = static_cast<size_t>(at - data.data());
  }
  Bytes* const argv = arena.allocate_array<Bytes>(partial.argv.size());
  for (size_t i = 0; i < partial.argv.size(); i++) {
    const Partial::ArgRange& arg = partial.argv[i];
    argv[i] = arg.place != nullptr ? Bytes(arg.place, arg.size) : data.substr(arg.offset, arg.size);
  }
  argv_ = {argv, partial.argv.size()};
  consumed_ = partial.parsed;
  if (!partial.placed) partial_.reset();
  return Outcome::kRequest;
}

[[gnu::noinline]] RequestParser::Outcome RequestParser::inline_request(Bytes data, Arena& arena) {
  const size_t size = std::min(data.size(), ParserLimits::kInlineMax + 1);
  const auto* newline = static_cast<const char*>(memchr(data.data(), '\n', size));
  if (newline == nullptr) {
    return size > ParserLimits::kInlineMax ? fail("ERR Protocol error: too big inline request")
                                           : Outcome::kIncomplete;
  }
  const char* const end = newline > data.data() && newline[-1] == '\r' ? newline - 1 : newline;
  Bytes* argv = nullptr;
  size_t count = 0;
  size_t capacity = 0;
  for (const char* at = data.data();;) {
    while (at < end && is_space(*at)) at++;
    if (at == end) break;
    if (count == capacity) {
      capacity = std::max<size_t>(8, capacity * 2);
      Bytes* const more = arena.allocate_array<Bytes>(capacity);
      std::copy_n(argv, count, more);
      argv = more;
    }
    if (!split_arg(at, end, arena, &argv[count])) {
      return fail("ERR Protocol error: unbalanced quotes in request");
    }
    count++;
  }
  argv_ = {argv, count};
  consumed_ = static_cast<size_t>(newline - data.data()) + 1;
  return Outcome::kRequest;
}

RequestParser::Outcome RequestParser::fail(const char* text) {
  partial_.reset();
  error_ = text;
  return Outcome::kError;
}

}  // namespace cobnut
