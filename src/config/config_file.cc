#include "config/config_file.h"

#include <algorithm>
#include <cerrno>
#include <cstdio>
#include <cstring>
#include <memory>

#include "base/quoting.h"
#include "base/text.h"
#include "config/redis_conf.h"
#include "config/toml.h"

namespace cobnut {
namespace {

Result<std::string> read_all(FILE* file, const std::string& what) {
  std::string text(kConfigFileMax + 1, '\0');
  text.resize(fread(text.data(), 1, text.size(), file));
  if (ferror(file)) return Error{what + strerror(errno)};
  if (text.size() > kConfigFileMax) return Error{what + "larger than 1 MiB"};
  return text;
}

// Why a text cannot be read line by line, or empty.
std::string wrong_encoding(Bytes text) {
  const bool zeros = text.find('\0') != Bytes::npos;
  if (text.starts_with("\xff\xfe") || text.starts_with("\xfe\xff"))
    return "is written in UTF-16: save it as UTF-8";
  if (zeros) return "holds zero bytes: if it is text in UTF-16, save it as UTF-8";
  // A lone CR would make one long line, or one long comment.
  for (size_t at = text.find('\r'); at != Bytes::npos; at = text.find('\r', at + 1)) {
    if (at + 1 < text.size() && text[at + 1] != '\n' && text[at + 1] != '\r') {
      const auto line =
          std::count(text.begin(), text.begin() + static_cast<ptrdiff_t>(at), '\n') + 1;
      return "line " + std::to_string(line) +
             " ends with CR alone, as on old Macs: save the file with LF or CRLF line ends";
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
  const std::string what = "cannot read the configuration file '" + path + "': ";
  const std::unique_ptr<FILE, int (*)(FILE*)> file(fopen(path.c_str(), "rbe"), fclose);
  if (file == nullptr) return Error{what + strerror(errno)};
  return read_all(file.get(), what);
}

void read_config_text(Bytes text, const std::string& path, ConfigLoader& loader) {
  if (text.starts_with(kByteOrderMark)) text.remove_prefix(kByteOrderMark.size());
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
