#include "settings/kept_file.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <cstring>

#include "base/descriptor.h"
#include "base/files.h"
#include "base/text.h"

namespace cobnut {
namespace {

constexpr mode_t kKeptFileMode = 0600;

Result<std::string> read_kept_text(int file) {
  std::string text;
  char piece[4096];
  while (const ssize_t size = read(file, piece, sizeof piece)) {
    if (size < 0) return Error{strerror(errno)};
    text.append(piece, static_cast<size_t>(size));
    if (text.size() > kKeptSettingsBytesMax) return Error{"it is larger than 64 MiB"};
  }
  return text;
}

Result<KeptSettings> read_kept_settings(const std::string& path) {
  const Descriptor file(open(path.c_str(), O_RDONLY | O_CLOEXEC));
  if (!file.is_open() && errno == ENOENT) return KeptSettings();
  if (!file.is_open()) return Error{strerror(errno)};
  Result<std::string> text = read_kept_text(file.get());
  RETURN_IF_ERROR(text);
  return KeptSettings::of(*text);
}

}  // namespace

std::string kept_file_of(const Options& options) { return options.dir + "/settings.kept"; }

Result<KeptSettings> read_kept_file(const std::string& path) {
  Result<KeptSettings> kept = read_kept_settings(path);
  if (kept.ok()) return kept;
  return Error{"cannot read " + path + ": " + kept.error() +
               ". To start without the kept settings, add --load-kept-settings no"};
}

Status write_kept_file(const std::string& path, const KeptSettings& kept,
                       const std::function<Status()>& before_rename) {
  const std::string text = kept.text();
  if (text.size() > kKeptSettingsBytesMax)
    return Error{"ERR the kept settings would be larger than 64 MiB"};
  Status went_on = Ok{};
  int error = replace_file(AT_FDCWD, path, path + ".new", kKeptFileMode, [&](int file) {
    if (fchmod(file, kKeptFileMode) != 0 || !write_all(file, text) || fsync(file) != 0)
      return errno;
    if (before_rename) went_on = before_rename();
    return went_on.ok() ? 0 : ECANCELED;
  });
  RETURN_IF_ERROR(went_on);
  if (error == 0) error = sync_parent(path);
  if (error == 0) return Ok{};
  return Error{"ERR cannot save " + printable(path) + ": " + strerror(error)};
}

}  // namespace cobnut
