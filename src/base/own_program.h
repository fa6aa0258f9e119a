// Where the running program is, and which build it is. Any thread.
//
// In the tarball, the launcher bin/cobnut executes lib/cobnut-loader, which loads lib/cobnut (see
// tools/pack/launcher.c). So /proc/self/exe leads to the loader there, and not to the program.
#pragma once

#include <string>

#include "base/result.h"

namespace cobnut {

// The absolute path that starts this program again. cobnut-store is in the same directory.
Result<std::string> own_program_path();

// A path to the ELF file with this program's symbols. It stays valid when an upgrade replaces the
// file after the first call.
const char* own_symbols_path();

// 16 hexadecimal digits of the number that the linker gives to each program (ld --build-id); zeros
// when it gave none.
std::string build_id();

}  // namespace cobnut
