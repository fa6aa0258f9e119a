#include "config/archive_checks.h"

#include <filesystem>
#include <vector>

#include "base/format.h"
#include "base/numbers.h"
#include "base/text.h"
#include "config/config_loader.h"
#include "config/option_checks.h"
#include "config/option_table.h"

namespace cobnut {
namespace {

constexpr Bytes kBucketScheme = "s3://";
constexpr size_t kBucketUrlMax = 800;  // bytes. With our names, a key stays within S3's 1,024.
constexpr char kNoCredentialsInUrl[] =
    "a URL must have no @ or ?; put credentials into archive-credentials-file";

bool is_word_with(Bytes signs, Bytes text) {
  return !text.empty() && is_alphanumeric_with(signs, text);
}

bool is_host_with_optional_port(Bytes text) {
  if (const size_t colon = text.rfind(':'); colon != Bytes::npos && !text.ends_with(']')) {
    const uint64_t port = parse_uint(text.substr(colon + 1)).value_or(0);
    if (port == 0 || port > UINT16_MAX) return false;
    text = text.substr(0, colon);
  }
  if (text.starts_with('[') && text.ends_with(']'))
    return is_word_with(":.", text.substr(1, text.size() - 2));
  return is_word_with(".-_", text);
}

// The members of a group compare the text, and both spellings name one place.
void drop_final_slashes(std::string& text) {
  while (text.size() > 1 && text.ends_with('/')) text.pop_back();
}

// The result ends with a slash. Symbolic links are followed as far as the path exists.
std::string resolved_directory(const std::filesystem::path& path) {
  std::error_code error;
  const std::filesystem::path real = std::filesystem::weakly_canonical(path, error);
  return ((error ? path : real) / "").lexically_normal().string();
}

void note_unused_archive_options(ConfigLoader& loader) {
  const std::string& url = loader.options.archive_url;
  if (url.starts_with(kBucketScheme)) return;
  std::vector<std::string> names;
  for (const Option& row : archive_rows()) {
    const bool suits_directory =
        row.name == "archive-url" || row.name == "archive-keep" || row.name == "archive-interval";
    if (!option_is_default(loader.options, row) && (url.empty() || !suits_directory))
      names.emplace_back(row.name);
  }
  if (names.empty()) return;
  loader.notes.push_back(std::string("no effect, because archive-url is ") +
                         (url.empty() ? "not set: " : "a directory: ") + join(names, ", "));
}

}  // namespace

std::string check_archive_url(std::string& text) {
  if (url_may_hold_credentials(text)) return kNoCredentialsInUrl;
  if (printable(text) != text || text.ends_with(' ')) return "it has an invisible character";
  drop_final_slashes(text);
  if (text.empty() || text.starts_with('/')) return {};
  if (!text.starts_with(kBucketScheme)) {
    return std::string("it must be s3://bucket/prefix, or the absolute path of a directory") +
           (text.find("://") == Bytes::npos ? "" : "; archive-endpoint names an S3 service");
  }
  if (text.size() > kBucketUrlMax) return formatted("it has over {} bytes", kBucketUrlMax);
  const std::string path = text.substr(kBucketScheme.size()) + "/";
  if (path.starts_with('.') || !is_word_with(".-_", Bytes(path).substr(0, path.find('/'))))
    return "a bucket's name has letters, digits and .-_; archive-endpoint names the host and port";
  for (const Bytes part : {"//", "/./", "/../"}) {
    if (path.find(part) != Bytes::npos) return "no part of the prefix may be empty, . or ..";
  }
  return {};
}

std::string check_archive_endpoint(std::string& text) {
  if (text.empty()) return {};
  if (url_may_hold_credentials(text)) return kNoCredentialsInUrl;
  drop_final_slashes(text);
  for (const Bytes scheme : {"https://", "http://"}) {
    if (!text.starts_with(scheme)) continue;
    const Bytes rest = Bytes(text).substr(scheme.size());
    if (is_word_with(".-_~:[]/", rest) &&
        is_host_with_optional_port(rest.substr(0, rest.find('/'))))
      return {};
  }
  return "it must be a URL such as https://host or http://host:9000";
}

// The region becomes a part of Amazon's host names, and of each signature.
std::string check_archive_region(std::string& text) {
  return is_alphanumeric_with("-_", text) ? "" : "it must be a name such as eu-west-1";
}

// The key becomes the value of a header.
std::string check_archive_kms_key(std::string& text) {
  return is_alphanumeric_with("-_:/", text) ? "" : "it must be a key's id, alias or ARN";
}

std::string check_absolute_path(std::string& text) {
  return text.empty() || text.starts_with('/') ? "" : "it must be an absolute path";
}

bool url_may_hold_credentials(Bytes url) {
  return !url.starts_with('/') && url.find_first_of("@?") != Bytes::npos;
}

bool archive_lacks_aof(const Options& options) {
  return !options.archive_url.empty() && !options.appendonly && !options.failover_vote_only;
}

void check_archive_options(ConfigLoader& loader) {
  const Options& options = loader.options;
  if (archive_lacks_aof(options) && !loader.doubts.has_option({"appendonly", "failover-vote-only"}))
    loader.refuse("archive-url", "the archive is made from the AOF: turn appendonly on");
  const std::filesystem::path dir = loader.path(options.dir.empty() ? "." : options.dir);
  if (options.archive_url.starts_with('/') &&
      resolved_directory(options.archive_url).starts_with(resolved_directory(dir / "log")))
    loader.refuse("archive-url", "lies in the AOF's directory: choose one on another disk");
  if (!options.archive_kms_key.empty() && !options.archive_encryption.starts_with("kms") &&
      !loader.doubts.has_option({"archive-encryption"}))
    loader.refuse("archive-kms-key", "it needs archive-encryption kms");
  // After a refused archive-url, the note would say that it is not set.
  if (loader.problems.empty()) note_unused_archive_options(loader);
}

}  // namespace cobnut
