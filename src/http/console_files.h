// The files of the directory `console`, which embed.cmake puts into the program.
#pragma once

#include <span>

#include "base/bytes.h"

namespace cobnut::http {

struct ConsoleFile {
  Bytes name;  // without a directory
  Bytes content;
};

std::span<const ConsoleFile> console_files();

}  // namespace cobnut::http
