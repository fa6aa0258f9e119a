#include "replication/replica/incoming_stream.h"

#include <utility>

#include "base/text.h"

namespace cobnut::replication {
namespace {

// SHUTDOWN FAILOVER of Valkey 9 sends CLUSTER FAILOVER FORCE REPLICAID id to all replicas.
bool names_successor(std::span<const Bytes> argv) {
  return argv.size() == 5 && equal_ignore_case(argv[0], "cluster") &&
         equal_ignore_case(argv[1], "failover") && equal_ignore_case(argv[2], "force") &&
         equal_ignore_case(argv[3], "replicaid");
}

}  // namespace

void IncomingStream::begin(int64_t offset) {
  bytes_.clear();
  begin_ = offset;
  read_anew();
}

void IncomingStream::read_anew() {
  argv_.clear();
  requests_.clear();
  parser_.reset();
  parsed_ = whole_ = {};
  in_transaction_ = false;
  asked_at_ = -1;
  successor_.clear();
  problem_.clear();
}

void IncomingStream::add(Bytes bytes) {
  bytes_.append(bytes);
  parse();
}

// Stops after a REPLCONF GETACK, which must be answered before later requests are applied.
void IncomingStream::parse(size_t enough_bytes) {
  const ParserLimits limits{.bulk_bytes_max = UINT32_MAX};  // the master has accepted these sizes
  while (problem_.empty() && asked_at_ < 0 && parsed_.bytes < bytes_.size() &&
         whole_.bytes < enough_bytes) {
    const Bytes rest = Bytes(bytes_).substr(parsed_.bytes);
    const RequestParser::Outcome outcome = parser_.next(rest, limits, arena_);
    if (outcome == RequestParser::Outcome::kIncomplete) return;
    if (outcome == RequestParser::Outcome::kError) {
      problem_ = parser_.error();
    } else if (!note(parser_.argv())) {
      problem_ = "a request that is not an array of bulk strings";
    }
    arena_.reset();
  }
}

// Records a parsed request. Returns false for an inline command, whose arguments do not point into
// the stream's bytes.
bool IncomingStream::note(std::span<const Bytes> argv) {
  const size_t first = argv_.size();
  for (const Bytes arg : argv) {
    const auto at = static_cast<size_t>(arg.data() - bytes_.data());
    if (at > bytes_.size() || arg.size() > bytes_.size() - at) return false;
    argv_.push_back({at, arg.size()});
  }
  const int64_t before = begin_ + static_cast<int64_t>(parsed_.bytes);
  parsed_.bytes += parser_.consumed();
  if (!argv.empty()) {
    requests_.push_back({first, argv.size(), begin_ + static_cast<int64_t>(parsed_.bytes)});
    if (equal_ignore_case(argv[0], "multi")) in_transaction_ = true;
    if (equal_ignore_case(argv[0], "exec")) in_transaction_ = false;
    const bool asks = argv.size() > 1 && equal_ignore_case(argv[0], "replconf") &&
                      equal_ignore_case(argv[1], "getack");
    if (asks && !in_transaction_) asked_at_ = before;
    if (!in_transaction_ && names_successor(argv)) successor_ = argv.back();
  }
  parsed_.argc = argv_.size();
  parsed_.requests = requests_.size();
  if (!in_transaction_) whole_ = parsed_;
  return true;
}

std::optional<StreamPart> IncomingStream::take(size_t enough_bytes) {
  if (whole_.bytes == 0) return std::nullopt;
  if (whole_.bytes > enough_bytes) {
    read_anew();
    parse(enough_bytes);
  }
  StreamPart part;
  std::string taken = std::exchange(bytes_, bytes_.substr(whole_.bytes));
  taken.resize(whole_.bytes);  // replicas get these bytes, and no more
  part.bytes = std::make_unique<const std::string>(std::move(taken));
  part.argv.reserve(whole_.argc);
  for (size_t i = 0; i < whole_.argc; i++)
    part.argv.push_back(Bytes(*part.bytes).substr(argv_[i].at, argv_[i].size));
  requests_.resize(whole_.requests);
  part.requests = std::move(requests_);
  part.end = begin_ += static_cast<int64_t>(whole_.bytes);
  part.asked_at = asked_at_;
  part.successor = successor_;
  // Parse the remaining bytes again, because they have moved in the buffer.
  read_anew();
  parse();
  return part;
}

}  // namespace cobnut::replication
