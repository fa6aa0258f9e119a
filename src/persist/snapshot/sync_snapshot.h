// The RDB file that a full sync sends to replicas. The file has no name, and is gone when nobody
// needs it any more. It is read while it grows. A slow reader delays nobody.
//
// DumpSaver writes it (dump_saver.h). If nobody else has the snapshot any more, it stops.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/bytes.h"
#include "base/descriptor.h"
#include "base/result.h"
#include "rdb/key_records.h"

namespace cobnut {

class SyncSnapshot {
 public:
  struct Request {
    rdb::Deadlines deadlines = rdb::Deadlines::kAll;
    std::optional<listpack::Backlen> backlen;  // If it is unknown, rdb-reader decides.
    Bytes header;  // as FileForm has it. REQUIRES: it lives as long as the process
    rdb::Losses refused_losses = 0;
    // What the file contains. A tool may want less than a replica.
    bool with_keys = true, with_functions = true;
    // Returns the auxiliary fields that end the file. The writing thread calls it after the last
    // key, and it may block.
    std::function<std::vector<std::pair<std::string, std::string>>()> trailing_fields;
    // The file has grown, is whole, or has failed. It is called often, on any thread.
    std::function<void()> on_change;
  };
  enum class State : uint8_t { kGrows, kWhole, kFailed };

  explicit SyncSnapshot(std::function<void()> on_change) : on_change_(std::move(on_change)) {}

  // -- any thread
  State state() const { return state_.load(); }
  uint64_t bytes() const { return bytes_.load(); }  // how many can be read. Call state() first
  const std::string& problem() const { return problem_; }  // REQUIRES: kFailed
  // Reads some bytes, and returns how many. REQUIRES: at < bytes()
  Result<size_t> read(uint64_t at, char* to, size_t size) const;

  // -- the writing thread
  // `bytes` is the new size. It duplicates `file`, which may be a longer copy of the last one.
  Status grow(int file, uint64_t bytes);

  // Only the first call counts. Another thread makes it if the writing one hangs.
  void end(const Status& written);

 private:
  bool read_from(int file);

  const std::function<void()> on_change_;
  Descriptor file_;  // is set before bytes_ grows, as problem_ before state_ changes
  int source_ = -1;  // the writer's descriptor, of which file_ is a duplicate
  std::string problem_;
  std::atomic<bool> has_ended_{false};
  std::atomic<uint64_t> bytes_{0};
  std::atomic<State> state_{State::kGrows};
};

}  // namespace cobnut
