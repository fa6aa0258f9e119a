// What a new history takes over from earlier ones: its parent, and the pieces of its files.
#pragma once

#include <string>

#include "archive/catalog.h"
#include "archive/writer/file_scanner.h"

namespace cobnut::archive {

// Sets what the history says of its parent. `first_base` is the first of the history.
void find_parent(History& history, const Catalog& catalog, const aof::LogCut& first_base,
                 aof::LogTail& tail);

// The file `sent` in this directory remembers which pieces hold the log's files, so that a restart
// need not send them again. It is only a hint: its reader checks the salts and the bucket.
void save_sent_files(const std::string& directory, ArchivedFiles files);
ArchivedFiles load_sent_files(const std::string& directory);

}  // namespace cobnut::archive
