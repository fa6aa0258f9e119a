#include "config/config_file.h"

#include <algorithm>
#include <cerrno>
#include <cstring>

#include "base/files.h"
#include "base/format.h"
#include "base/quoting.h"
#include "base/text.h"
#include "base/text_file.h"
#include "config/redis_conf.h"
#include "config/toml.h"

namespace cobnut {
namespace {

Result<std::string> read_all(const auto& file, const std::string& what) {
  std::string text;
  const int error = read_whole_file(file, kConfigFileMax, text);
  if (error != 0) return Error{what + (error == EFBIG ? "larger than 1 MiB" : strerror(error))};
  return text;
}

// Why a text cannot be read line by line, or empty.
std::string wrong_encoding(Bytes text) {
  if (text.find('\0') != Bytes::npos) return kHoldsZeroBytes;
  // A lone CR would make one long line, or one long comment.
  for (size_t at = text.find('\r'); at != Bytes::npos; at = text.find('\r', at + 1)) {
    if (at + 1 < text.size() && text[at + 1] != '\n' && text[at + 1] != '\r') {
      const auto line =
          std::count(text.begin(), text.begin() + static_cast<ptrdiff_t>(at), '\n') + 1;
      return formatted(
          "line {} ends with CR alone, as on old Macs: save the file with LF or CRLF line ends",
          line);
    }
  }
  return {};
}

}  // namespace

bool is_toml(const std::string& path, Bytes text) {
  if (to_lower(path).ends_with(".toml")) return true;
  while (!text.empty()) {
    while (!text.empty() && is_space(text.front())) text.remove_prefix(1);
    if (text.empty() || text.front() != '#') break;
    text.remove_prefix(std::min(text.find('\n'), text.size()));
  }
  return text.starts_with('[');
}

Result<std::string> read_small_file(const std::string& path) {
  return read_all(path, "cannot read the configuration file '" + path + "': ");
}

void read_config_text(Bytes bytes, const std::string& path, ConfigLoader& loader) {
  Result<std::string> decoded = decode_text_file(bytes);
  if (!decoded) return loader.fail_file(path + ": " + decoded.error());
  const Bytes text = *decoded;
  if (const std::string wrong = wrong_encoding(text); !wrong.empty())
    return loader.fail_file(path + ": " + wrong);
  if (text.empty()) loader.notes.push_back(path + ": is empty: every option has its default");
  const bool toml = is_toml(path, text);
  if (!loader.syntax) loader.syntax = toml ? Setting::Syntax::kToml : Setting::Syntax::kRedisConf;
  if (toml)
    read_toml(text, path, loader);
  else
    read_redis_conf(text, path, loader);
}

void read_config_file(const std::string& path, ConfigLoader& loader, const std::string& where) {
  Result<std::string> text = read_small_file(path);
  if (text.ok())
    read_config_text(*text, path, loader);
  else
    loader.fail_file(where + text.error());
}

void read_config_stdin(std::optional<std::string>& text, ConfigLoader& loader) {
  if (!text) {
    Result<std::string> read = read_all(stdin, "cannot read the configuration from stdin: ");
    if (!read.ok()) return loader.fail_file(read.error());
    text = std::move(*read);
  }
  read_config_text(*text, kStdinName, loader);
}

}  // namespace cobnut
