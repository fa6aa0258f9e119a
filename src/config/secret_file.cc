#include "config/secret_file.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstring>

#include "base/text.h"
#include "config/config_command.h"
#include "config/config_file.h"

namespace cobnut {
namespace {

// PowerShell writes UTF-16. A character outside of ASCII becomes a NUL, which the caller refuses.
std::string without_byte_order_mark(Bytes text) {
  if (text.starts_with(kByteOrderMark)) return std::string(text.substr(kByteOrderMark.size()));
  const bool is_little_endian = text.starts_with("\xff\xfe");
  if ((!is_little_endian && !text.starts_with("\xfe\xff")) || text.size() % 2 != 0)
    return std::string(text);
  std::string ascii;
  for (size_t i = 2; i < text.size(); i += 2) {
    const char low = text[is_little_endian ? i : i + 1], high = text[is_little_endian ? i + 1 : i];
    ascii += high == 0 && static_cast<uint8_t>(low) < 0x80 ? low : '\0';
  }
  return ascii;
}

// O_NONBLOCK keeps a named pipe from holding up the caller.
Result<std::string> text_of_secret_file(const std::string& path) {
  const int fd = open(path.c_str(), O_RDONLY | O_CLOEXEC | O_NONBLOCK);
  if (fd < 0) return Error{std::string("it cannot be opened: ") + strerror(errno)};
  struct stat about {};
  const bool is_regular = fstat(fd, &about) == 0 && S_ISREG(about.st_mode);
  std::string text(kSecretFileBytesMax + 1, '\0');
  const ssize_t bytes = is_regular ? read(fd, text.data(), text.size()) : 0;
  const int error = errno;
  close(fd);
  if (!is_regular) return Error{"it is not a regular file"};
  if (bytes < 0) return Error{std::string("it cannot be read: ") + strerror(error)};
  text.resize(static_cast<size_t>(bytes));
  return text;
}

}  // namespace

Result<Secrets> parse_secrets(Bytes text) {
  constexpr Bytes kBlanks = " \t";
  if (text.size() > kSecretFileBytesMax)
    return Error{"it has more than " + std::to_string(kSecretFileBytesMax) + " bytes"};
  const std::string plain = without_byte_order_mark(text);
  Secrets secrets;
  for (Bytes left = plain; !left.empty();) {
    Bytes line = left.substr(0, left.find_first_of("\r\n"));
    left.remove_prefix(std::min(left.size(), line.size() + 1));
    line.remove_prefix(std::min(line.size(), line.find_first_not_of(kBlanks)));
    line = line.substr(0, line.find_last_not_of(kBlanks) + 1);
    if (line.empty()) continue;
    if (std::ranges::any_of(line, [](char c) { return static_cast<uint8_t>(c) < ' '; }))
      return Error{"it is not plain text"};
    // A comment would be a secret that anybody can guess.
    if (line.starts_with('#')) return Error{"a line begins with #, but it can have no comments"};
    if (line.size() < kSecretBytesMin)
      return Error{"a secret has fewer than " + std::to_string(kSecretBytesMin) + " characters"};
    secrets.emplace_back(line);
  }
  if (secrets.empty()) return Error{"it is empty"};
  if (secrets.size() > kSecretsMax) return Error{"it has more than two lines, each a secret"};
  return secrets;
}

Result<Secrets> read_secret_file(const std::string& path) {
  if (path.empty()) return Secrets();
  Result<std::string> text = text_of_secret_file(path);
  Result<Secrets> secrets = text.ok() ? parse_secrets(*text) : Error{text.error()};
  if (secrets.ok()) return secrets;
  return Error{"cannot use the cluster-secret-file '" + printable(path) + "': " + secrets.error()};
}

Status check_secret_options(const Options& options) {
  const std::string& path = options.cluster_secret_file;
  if (options.cluster_require_secret && path.empty())
    return Error{"cluster-require-secret needs a cluster-secret-file"};
  if (!path.empty() && !options.has_bus())
    return Error{"cluster-secret-file needs failover-peers or cluster-enabled"};
  const Result<Secrets> secrets = read_secret_file(path);
  return secrets.ok() ? Status(Ok{}) : Error{secrets.error()};
}

Status check_new_secret_options(const Options& before, const Options& after) {
  const bool has_new_file = after.cluster_secret_file != before.cluster_secret_file;
  if (!has_new_file && (before.cluster_require_secret || !after.cluster_require_secret))
    return Ok{};
  const Status checked = check_secret_options(after);
  if (checked.ok()) return Ok{};
  return config_set_failed(has_new_file ? "cluster-secret-file" : "cluster-require-secret",
                           checked.error());
}

}  // namespace cobnut
