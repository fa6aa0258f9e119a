// The file log/copy says in one sentence that the data of this AOF are a copy. It only serves
// --check-config, which reads no data. The records of standing.h decide what a server does, and the
// server corrects the file by them. Any thread.
#pragma once

#include <string>

namespace cobnut::archive {

// These return the sentence for a copy that only reads its stores, and for any other copy.
std::string text_of_reading_copy(const std::string& url);
std::string text_of_unarchived_copy(const std::string& url);

// An empty text removes the file. Returns whether it has succeeded.
bool write_copy_mark(const std::string& log_directory, const std::string& text);
std::string read_copy_mark(const std::string& log_directory);  // It is empty without the file.

}  // namespace cobnut::archive
