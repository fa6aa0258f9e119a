#include "config/secret_file.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstring>

#include "base/descriptor.h"
#include "base/format.h"
#include "base/text.h"
#include "base/text_file.h"
#include "config/config_command.h"

namespace cobnut {
namespace {

// O_NONBLOCK keeps a named pipe from holding up the caller.
Result<std::string> text_of_secret_file(const std::string& path) {
  const Descriptor file(open(path.c_str(), O_RDONLY | O_CLOEXEC | O_NONBLOCK));
  if (!file.is_open()) return Error{std::string("it cannot be opened: ") + strerror(errno)};
  struct stat about {};
  if (fstat(file.get(), &about) != 0 || !S_ISREG(about.st_mode))
    return Error{"it is not a regular file"};
  std::string text(kSecretFileBytesMax + 1, '\0');
  const ssize_t bytes = read(file.get(), text.data(), text.size());
  if (bytes < 0) return Error{std::string("it cannot be read: ") + strerror(errno)};
  text.resize(static_cast<size_t>(bytes));
  return text;
}

}  // namespace

Result<Secrets> parse_secrets(Bytes text) {
  constexpr Bytes kBlanks = " \t";
  if (text.size() > kSecretFileBytesMax)
    return Error{formatted("it has more than {} bytes", kSecretFileBytesMax)};
  Result<std::string> plain = decode_text_file(text);
  if (!plain) return Error{"it " + plain.error()};
  // A line in UTF-8 that was appended to UTF-16 decodes to other characters than ASCII.
  const uint8_t highest_byte = text.contains('\0') ? 0x7f : 0xff;
  Secrets secrets;
  for (Bytes left = *plain; !left.empty();) {
    Bytes line = take_until(left, "\r\n");
    line.remove_prefix(std::min(line.size(), line.find_first_not_of(kBlanks)));
    line = line.substr(0, line.find_last_not_of(kBlanks) + 1);
    if (line.empty()) continue;
    if (std::ranges::any_of(line, [&](uint8_t c) { return c < ' ' || c > highest_byte; }))
      return Error{"it is not plain text: if it is in UTF-16, save it as UTF-8"};
    // A comment would be a secret that anybody can guess.
    if (line.starts_with('#')) return Error{"a line begins with #, but it can have no comments"};
    if (line.size() < kSecretBytesMin)
      return Error{formatted("a secret has fewer than {} characters", kSecretBytesMin)};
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
