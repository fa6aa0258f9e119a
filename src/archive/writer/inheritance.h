// A new history takes over three things from earlier ones. It names one of them as its parent, it
// sends what that parent lacks, and it reuses the pieces that already hold the log's files.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "archive/catalog.h"
#include "archive/file_scanner.h"

namespace cobnut::archive {

// The changes that the parent lacks, from a place in this log up to the first base (L12).
struct Backlog {
  aof::LogOffset from;
  uint64_t salt = 0;    // The file of `from` has this salt.
  int64_t time_ms = 0;  // The parent can restore all earlier times.
  // The parent's stream ends at `from`, so its newest base serves. Otherwise the parent was sent
  // from another log, and the files of the first base were a complete log at `from`.
  bool continues_parent = false;
};

// Sets `parent`, `leaves_ms` and `inherited_ms` of the history, if it has a restorable ancestor.
// It reads the log to find the first change that the parent lacks. It returns a backlog if there is
// such a change, and if the log can still give every point since then.
std::optional<Backlog> find_parent(History& history, const Catalog& catalog,
                                   const aof::LogCut& first_base, aof::LogTail& tail);

// Returns a base that holds the parent's newest point, or nothing if the bucket lacks a part of it.
// After an error, try again.
Result<std::optional<Base>> borrow_base(Bucket& bucket, const ListedHistory& parent,
                                        const ListedPieces& listed);

// The file `sent` in this directory remembers which pieces hold the log's files, so that a restart
// need not send them again. The file is only a hint, so the writer checks that the salts match and
// that the bucket still has the pieces.
void save_sent_files(const std::string& directory, ArchivedFiles files);
ArchivedFiles load_sent_files(const std::string& directory);

}  // namespace cobnut::archive
