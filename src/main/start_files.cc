#include "main/start_files.h"

#include <filesystem>

#include "persist/snapshot/warm_snapshot.h"

namespace cobnut {
namespace {

constexpr uint64_t kShortLoadBytes = 2 << 20;  // Redis also loads so much before it first answers

uint64_t size_or_zero(const std::filesystem::path& file) {
  std::error_code error;
  const uint64_t bytes = std::filesystem::file_size(file, error);
  return error ? 0 : bytes;
}

uint64_t size_of_files_in(const std::filesystem::path& directory) {
  uint64_t bytes = 0;
  std::error_code error;
  for (std::filesystem::directory_iterator at(directory, error), end; at != end;
       at.increment(error))
    bytes += size_or_zero(at->path());
  return bytes;
}

}  // namespace

bool is_load_long(const Options& options) {
  const std::filesystem::path dir = options.dir;
  uint64_t bytes =
      size_or_zero(dir / options.dbfilename) + size_or_zero(warm_snapshot_path(options));
  if (options.appendonly) {
    bytes += size_of_files_in(dir / "log") + size_of_files_in(dir / options.appenddirname) +
             size_or_zero(dir / options.appendfilename);
  }
  return bytes > (options.key_load_delay == 0 ? kShortLoadBytes : 0);
}

}  // namespace cobnut
