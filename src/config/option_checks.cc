#include "config/option_checks.h"

#include <arpa/inet.h>
#include <sys/un.h>

#include <algorithm>
#include <array>

#include "base/format.h"
#include "base/numbers.h"
#include "base/text.h"
#include "base/version.h"
#include "config/archive_checks.h"
#include "config/option_table.h"

namespace cobnut {
namespace {

constexpr size_t kBindMax = 16;       // Redis's CONFIG_BINDADDR_MAX
constexpr size_t kPasswordMax = 512;  // bytes; Redis's CONFIG_AUTHPASS_MAX_LEN
constexpr size_t kHostnameMax = 255;  // bytes
constexpr int64_t kHzLeast = 1, kHzMost = 500;
constexpr int64_t kOomValueMost = 2000;

bool is_bind_address(Bytes text) {
  if (text.starts_with('-')) text.remove_prefix(1);
  if (text == "*" || text == "::*") return true;
  const std::string address(text);
  in_addr ip4;
  in6_addr ip6;
  return inet_pton(AF_INET, address.c_str(), &ip4) == 1 ||
         inet_pton(AF_INET6, address.c_str(), &ip6) == 1;
}

}  // namespace

Bytes backups_without_cluster(const Options& options) {
  if (options.has_bus()) return {};
  if (options.backup_count > 0) return "backup-count";
  return options.async_backup_count > 0 ? "async-backup-count" : "";
}

bool must_hide_value(const Option& option, Bytes text) {
  const bool is_url = option.check == check_archive_url || option.check == check_archive_endpoint;
  return option.secret || (is_url && url_may_hold_credentials(text));
}

bool is_alphanumeric_with(Bytes signs, Bytes text) {
  return std::ranges::all_of(text, [&](char c) {
    const bool is_letter = (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z');
    return is_letter || (c >= '0' && c <= '9') || signs.contains(c);
  });
}

std::string check_bind(std::string& text) {
  const std::vector<std::string> addresses = split_words(text);
  if (addresses.size() > kBindMax) return "Too many bind addresses specified.";
  for (const std::string& address : addresses) {
    if (!is_bind_address(address)) return "'" + address + "' is not an IPv4 or IPv6 address";
  }
  text = join(addresses, " ");
  return {};
}

// CONFIG REWRITE writes the words without quotes.
std::string check_address_globs(std::string& text) {
  const std::vector<std::string> globs = split_words(text);
  for (const std::string& glob : globs) {
    if (!is_alphanumeric_with(".:-_%*?[]^", glob))
      return "it must be patterns of address:port, such as 10.0.1.*:6379";
  }
  text = join(globs, " ");
  return {};
}

std::string check_unixsocket(std::string& text) {
  constexpr size_t kMax = sizeof(sockaddr_un::sun_path) - 1;
  if (text.size() <= kMax) return {};
  return formatted("the path is longer than {} bytes", kMax);
}

std::string check_requirepass(std::string& text) {
  if (text.size() <= kPasswordMax) return {};
  return "Password is longer than CONFIG_AUTHPASS_MAX_LEN";
}

std::string check_redis_version(std::string& text) {
  return version_number(text) ? "" : "it must be three numbers below 256, such as 7.2.4";
}

std::string check_replicaof(std::string& text) {
  constexpr int64_t kPortMax = 65535;
  const std::vector<std::string> words = split_words(text);
  if (words.empty()) return {};
  if (words.size() != 2) return "it must be the host and the port of the master";
  if (equal_ignore_case(words[0], "no") && equal_ignore_case(words[1], "one")) {
    text.clear();
    return {};
  }
  const std::optional<int64_t> port = parse_int(words[1]);
  if (!port || *port < 0 || *port > kPortMax) return "Invalid master port";
  text = words[0] + " " + words[1];
  return {};
}

std::string check_percentiles(std::string& text) {
  std::vector<std::string> shown;
  for (const std::string& word : split_words(text)) {
    const std::optional<double> percentile = parse_double(word);
    if (!percentile) return "Invalid latency-tracking-info-percentiles parameters";
    if (!(*percentile >= 0 && *percentile <= 100))
      return "latency-tracking-info-percentiles parameters should sit between [0.0,100.0]";
    shown.push_back(formatted("{:g}", *percentile));
  }
  text = join(shown, " ");
  return {};
}

// Puts the classes in the order of Redis 8.8.
std::string check_notifications(std::string& text) {
  constexpr Bytes kLetters = "Ag$lshzxeKEtmdnocaSTIV";
  if (text.find_first_not_of(kLetters) != std::string::npos)
    return "Invalid event class character. Use '" + std::string(kLetters) + "'.";
  const auto has = [&](char c) { return text.find(c) != std::string::npos; };
  std::string sorted;
  if (has('A') || std::ranges::all_of(kEventClassesOfAll, has)) {
    sorted = "A";
  } else {
    for (const char c : kEventClassesOfAll) sorted += has(c) ? std::string(1, c) : "";
  }
  for (const char c : Bytes("nocKEmSTIV")) sorted += has(c) ? std::string(1, c) : "";
  text = sorted;
  return {};
}

std::string check_save(std::string& text) {
  const std::vector<std::string> words = split_words(text);
  if (words.size() % 2 != 0) return "Invalid save parameters";
  for (size_t i = 0; i < words.size(); i++) {
    const std::optional<int64_t> number = parse_int(words[i]);
    if (!number || *number < (i % 2 == 0 ? 1 : 0)) return "Invalid save parameters";
  }
  text = join(words, " ");
  return {};
}

std::string check_hz(std::string& text) {
  text = std::to_string(std::clamp(parse_int(text).value_or(kHzLeast), kHzLeast, kHzMost));
  return {};
}

std::string check_dbfilename(std::string& text) {
  return text.find('/') == std::string::npos ? "" : "dbfilename can't be a path, just a filename";
}

std::string check_appendfilename(std::string& text) {
  if (text.empty()) return "appendfilename can't be empty";
  return text.find('/') == std::string::npos ? ""
                                             : "appendfilename can't be a path, just a filename";
}

std::string check_appenddirname(std::string& text) {
  if (text.empty()) return "appenddirname can't be empty";
  return text.find('/') == std::string::npos ? "" : "appenddirname can't be a path, just a dirname";
}

std::string check_hostname(std::string& text) {
  if (text.size() > kHostnameMax) return "Hostnames must be less than 256 characters";
  if (is_alphanumeric_with("-.", text)) return {};
  return "Hostnames may only contain alphanumeric characters, hyphens or dots";
}

std::string check_hostnames(std::string& text) {
  std::vector<std::string> names = split_words(text);
  for (std::string& name : names) {
    if (std::string wrong = check_hostname(name); !wrong.empty()) return wrong;
  }
  text = join(names, " ");
  return {};
}

// It has to fit into the header of a message, and into a line of nodes.conf.
std::string check_announced_ip(std::string& text) {
  return text.size() < INET6_ADDRSTRLEN && is_alphanumeric_with(".:-_%", text)
             ? ""
             : "must be an IP address or a hostname of at most 45 characters";
}

std::string check_nodename(std::string& text) {
  return text.find_first_of("!#$%&()*+;<>?@[]^{|}~") == std::string::npos
             ? ""
             : "Announced human node name contained invalid character";
}

std::string check_ip4(std::string& text) {
  in_addr address;
  return text.empty() || inet_pton(AF_INET, text.c_str(), &address) == 1 ? ""
                                                                         : "Invalid IPv4 address";
}

std::string check_ip6(std::string& text) {
  in6_addr address;
  return text.empty() || inet_pton(AF_INET6, text.c_str(), &address) == 1 ? ""
                                                                          : "Invalid IPv6 address";
}

std::string check_title_template(std::string& text) {
  constexpr std::array<Bytes, 7> kVariables = {"title",    "listen-addr", "server-mode", "port",
                                               "tls-port", "unixsocket",  "config-file"};
  std::string wrong = "template format is invalid or contains unknown variables";
  if (text.empty()) return wrong;
  for (size_t at = text.find('{'); at != std::string::npos; at = text.find('{', at + 1)) {
    const size_t end = text.find('}', at);
    if (end == std::string::npos) return wrong;
    if (std::ranges::find(kVariables, Bytes(text).substr(at + 1, end - at - 1)) == kVariables.end())
      return wrong;
  }
  return {};
}

std::string check_client_memory(std::string& text) {
  if (!text.ends_with('%')) {
    const std::optional<uint64_t> bytes = parse_memory(text);
    if (!bytes || *bytes > INT64_MAX) return "argument must be a memory or percent value";
    text = std::to_string(*bytes);
    return {};
  }
  const std::optional<uint64_t> percent = parse_uint(Bytes(text).substr(0, text.size() - 1));
  if (!percent) return "argument must be a memory or percent value";
  if (*percent > 100) return "percentage argument must be less or equal to 100";
  if (*percent == 0) text = "0";
  return {};
}

std::string check_oom_values(std::string& text) {
  const std::vector<std::string> words = split_words(text);
  if (words.size() != 3) return "wrong number of arguments";
  for (const std::string& word : words) {
    const std::optional<int64_t> value = parse_int(word);
    if (!value || *value < -kOomValueMost || *value > kOomValueMost)
      return "Invalid oom-score-adj-values, elements must be between -2000 and 2000.";
  }
  text = join(words, " ");
  return {};
}

std::string check_shutdown_words(std::string& text) {
  constexpr std::array<Bytes, 7> kWords = {"default", "save", "nosave",  "now",
                                           "force",   "safe", "failover"};
  const std::vector<std::string> words = split_words(to_lower(text));
  const auto has = [&](Bytes word) { return std::ranges::find(words, word) != words.end(); };
  if (words.empty() || !std::ranges::all_of(words, [&](Bytes word) {
        return std::ranges::find(kWords, word) != kWords.end();
      })) {
    return "argument(s) must be one of the following: default, save, nosave, now, force, safe, "
           "failover";
  }
  if (has("save") && has("nosave"))
    return "shutdown options SAVE and NOSAVE can't be used simultaneously";
  std::vector<std::string> shown;
  for (const Bytes word : kWords) {
    if (word != "default" && has(word)) shown.emplace_back(word);
  }
  text = shown.empty() ? "default" : join(shown, " ");
  return {};
}

std::string maxmemory_warning(const Options& options) {
  constexpr uint64_t kLeast = 1 << 20;  // bytes. Below it Redis warns, too
  if (options.maxmemory == 0 || options.maxmemory >= kLeast) return {};
  return formatted(
      "is a limit of {} bytes, in which hardly any key has room: write 512mb for megabytes, and "
      "75% for a share of the memory",
      options.maxmemory);
}

std::string maxmemory_warning(const Options& options, uint64_t used_bytes) {
  if (options.maxmemory == 0 || options.maxmemory >= used_bytes) return {};
  const bool evicts = options.maxmemory_policy != "noeviction";
  return formatted("is a limit of {} bytes, and {} are used: {}", options.maxmemory, used_bytes,
                   evicts ? "keys are evicted" : "commands that need memory get an error");
}

bool saves_dump(const Options& options) {
  const auto saves = [](Bytes flags) {
    return std::ranges::any_of(split_words(flags),
                               [](Bytes word) { return equal_ignore_case(word, "save"); });
  };
  return !options.save.empty() || saves(options.shutdown_on_sigterm) ||
         saves(options.shutdown_on_sigint);
}

}  // namespace cobnut
