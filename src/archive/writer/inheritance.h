// A new history takes over two things from earlier ones: it names one of them as its parent, and it
// reuses the pieces that already hold the log's files.
#pragma once

#include <string>

#include "archive/catalog.h"
#include "archive/writer/file_scanner.h"

namespace cobnut::archive {

// Sets `parent`, `leaves_ms` and `inherited_ms` of the history, if it has a restorable ancestor.
// It reads the files of the first base to find the first change that the parent lacks.
void find_parent(History& history, const Catalog& catalog, const aof::LogCut& first_base,
                 aof::LogTail& tail);

// The file `sent` in this directory remembers which pieces hold the log's files, so that a restart
// need not send them again. The file is only a hint, so the writer checks that the salts match and
// that the bucket still has the pieces.
void save_sent_files(const std::string& directory, ArchivedFiles files);
ArchivedFiles load_sent_files(const std::string& directory);

}  // namespace cobnut::archive
