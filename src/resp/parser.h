// Finds the arguments of requests, which are RESP arrays of bulk strings or inline commands.
// Nothing is copied: the arguments are views into the given bytes. Only quoted arguments of inline
// commands have to be decoded, into the arena.
//
// A request may arrive in any number of pieces. Each time, next() gets all of its bytes so far,
// from the first one on. If an incomplete request is long (above kResumeBytes), the parser keeps
// what it has found, and does not parse it again. However a stream is cut, it gives the same
// requests and errors (parser_fuzz.cc). A big argument may be received into a place of its own, see
// place().
//
// Errors have the texts of Redis 7.0.15, and the connection is closed after one. Two differences: a
// zero byte is a byte like others, while Redis waits for ever after one, and a line above
// kInlineMax is an error even if it arrives at once. Owner: the connection's loop.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <span>

#include "base/arena.h"
#include "base/bytes.h"
#include "resp/big_arg.h"

namespace cobnut {

struct ParserLimits {
  size_t bulk_bytes_max = 512ull << 20;  // proto-max-bulk-len
  int64_t args_max = INT32_MAX;          // Redis 7.0: multibulk length
  // Bytes of an inline request, or of a line with a count (Redis's PROTO_INLINE_MAX_SIZE).
  static constexpr size_t kInlineMax = 64 * 1024;
  // Before AUTH, as Redis: at most 10 arguments and 16 KiB bulks.
  bool unauthenticated = false;
  static constexpr int64_t kUnauthenticatedArgsMax = 10;
  static constexpr size_t kUnauthenticatedBulkMax = 16 * 1024;
};

class RequestParser {
 public:
  enum class Outcome : uint8_t {
    kRequest,     // argv() and consumed() are set. Skip it if argv() is empty
    kIncomplete,  // needs more bytes; wanted() tells how many at least, if that is known
    kError,       // error() is the text of the reply ("ERR Protocol error: ..."); close after it
  };
  // `data` starts at the first byte of a request. Arguments are allocated in the arena.
  Outcome next(Bytes data, const ParserLimits& limits, Arena& arena);

  std::span<const Bytes> argv() const { return argv_; }
  size_t consumed() const { return consumed_; }
  // Length of the request up to the end of the bulk string that is arriving. With fewer bytes
  // next() can only say kIncomplete again. 0: unknown.
  size_t wanted() const { return wanted_; }
  size_t arriving() const { return arriving_; }  // where that bulk begins; REQUIRES: wanted() > 0
  // The bulk string that is arriving is at `arg` from now on, and no longer part of the data.
  // Where it began, the data goes on with the line end after it. next() may get these bytes only
  // once the argument is complete. Afterwards next() finds the same request each time, until
  // reset().
  // REQUIRES: the bulk string has kBigArg bytes or more.
  void place(const char* arg);
  Bytes error() const { return error_; }  // in the arena, or a constant
  void reset();                           // forgets a partial request, and one that was placed
  size_t heap_bytes() const;              // held for a partial request

  static constexpr size_t kResumeBytes = 16 * 1024;
  static constexpr size_t kBigArg = BigArg::kLeastBytes;

 private:
  enum class Line : uint8_t { kValue, kIncomplete, kTooLong, kMalformed };
  struct Partial;
  struct FreePartial {
    void operator()(Partial* partial) const;
  };

  static Line read_line(const char*& at, const char* end, int64_t* value);
  bool read_usual(Bytes data, const ParserLimits& limits, Arena& arena);
  Outcome read_unusual(Bytes data, const ParserLimits& limits, Arena& arena);
  Outcome multibulk(Bytes data, const ParserLimits& limits, Arena& arena);
  Outcome check_count(Line line, int64_t count, const ParserLimits& limits);
  Outcome bulk_header(const char*& at, const char* end, const ParserLimits& limits, Arena& arena,
                      int64_t* size);
  bool awaits_bulk(Bytes data, const char* at, int64_t size);
  Outcome resume(Bytes data, const ParserLimits& limits, Arena& arena);
  Outcome inline_request(Bytes data, Arena& arena);
  Outcome fail(const char* text);

  std::span<const Bytes> argv_;
  size_t consumed_ = 0;
  size_t wanted_ = 0;
  size_t arriving_ = 0;
  const char* error_ = "";
  std::unique_ptr<Partial, FreePartial> partial_;
};

}  // namespace cobnut
