// download() fetches a base and the stream after it, and builds a log from them.
//
// A restore that was killed, or has lost its bucket, leaves its files in log.restoring. The next
// one keeps those that are whole files of its own base with sound checksums, and so resumes.
#pragma once

#include <cstdint>
#include <cstdio>
#include <string>

#include "archive/reader/choice.h"
#include "archive/reader/piece_reader.h"
#include "persist/aof/files/log_files.h"

namespace cobnut::archive {

struct DownloadJob {
  OpenBucket open;
  const Choice& choice;
  const aof::LogDirectory& directory;
  std::string last_records;  // The log ends with these.
  FILE* progress = nullptr;
};

struct Downloaded {
  enum class Fault : uint8_t { kNone, kBase, kStream, kDisk };
  // This is the Unix time whose data the log holds. It is earlier than the chosen time if the
  // history ends before that.
  Result<int64_t> time_ms;
  Fault fault = Fault::kNone;  // After kBase, an earlier base may serve instead.
};

Downloaded download(const DownloadJob& job);

// Deletes all that a restore has written. The lock file stays, to keep other restores out.
void remove_unfinished(const aof::LogDirectory& directory);

}  // namespace cobnut::archive
