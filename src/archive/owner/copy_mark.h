// The file log/copy tells --check-config that this data directory is a clone of another server's.
// The dataset also records that it is a clone (standing.h), but --check-config does not load the
// dataset. Any thread may call these functions.
#pragma once

#include <string>

namespace cobnut::archive {

// These return the warning that is stored in the file log/copy: "this server archives nothing to
// `url`". text_of_reading_copy() adds that the server does not write to its databases either.
std::string text_of_reading_copy(const std::string& url);
std::string text_of_unarchived_copy(const std::string& url);

// Writes `text` to the file log/copy, or removes it if `text` is empty. Returns true on success.
bool write_copy_mark(const std::string& log_directory, const std::string& text);
// Returns the sentence in the file log/copy, or an empty string if that file is missing.
std::string read_copy_mark(const std::string& log_directory);

}  // namespace cobnut::archive
