#include "config/kept_settings.h"

#include <vector>

#include "base/numbers.h"
#include "base/quoting.h"
#include "base/sha1.h"
#include "base/text.h"

namespace cobnut {
namespace {

constexpr Bytes kKeptHeading = "cobnut-settings ", kKeptFormat = "1 ", kKeptChecksum = "checksum ";
constexpr char kUnknownBasis[] = "unknown";
constexpr Bytes kOutrankedMark = "edited ";

std::string checksum_line_of(Bytes text) {
  return std::string(kKeptChecksum) + hex_digits(sha1(text)) + "\n";
}

std::string text_of_basis(const SettingBasis& basis) {
  return std::string(basis.is_outranked ? kOutrankedMark : "") +
         basis.digest.value_or(kUnknownBasis) + (basis.rules ? " " + *basis.rules : "");
}

// Accepts any text, and text_of_basis() returns that text again.
SettingBasis basis_of_text(Bytes text) {
  SettingBasis basis{.is_outranked = text.starts_with(kOutrankedMark)};
  if (basis.is_outranked) text.remove_prefix(kOutrankedMark.size());
  const size_t blank = text.find(' ');
  if (const Bytes digest = text.substr(0, blank); digest != kUnknownBasis) basis.digest = digest;
  if (blank != Bytes::npos) basis.rules = text.substr(blank + 1);
  return basis;
}

std::string kept_line_of(const SettingName& name, const KeptSetting& entry) {
  const std::string flags = {entry.is_by_local_client ? 'l' : '-', entry.is_forbidden ? 'f' : '-'};
  return std::string(name_of(name.kind)) + " " + in_quotes(name.name) + " " + to_text(entry.stamp) +
         " " + flags + " " + in_quotes(text_of_basis(entry.basis)) +
         (entry.value ? " " + in_quotes(*entry.value) : "") + "\n";
}

bool add_kept_line(Bytes line, KeptSettings& kept) {
  const std::vector<std::string> words = split_quoted(line).value_or(std::vector<std::string>());
  if (words.size() != 5 && words.size() != 6) return false;
  const std::optional<SettingKind> kind = setting_kind(words[0]);
  const std::optional<uint64_t> stamp = parse_uint(words[2]);
  const Bytes flags = words[3];
  if (!kind || !stamp || flags.size() != 2) return false;
  const KeptSetting entry{words.size() == 6 ? SettingValue(words[5]) : std::nullopt, *stamp,
                          flags[0] == 'l', flags[1] == 'f', basis_of_text(words[4])};
  return kept.entries.emplace(SettingName{*kind, words[1]}, entry).second;
}

}  // namespace

std::string SettingsVersion::text() const {
  return to_text(epoch) + " " + to_text(serial) + " " + to_text(id);
}

std::optional<SettingsVersion> SettingsVersion::of(Bytes text) {
  const std::vector<std::string> words = split_words(text);
  if (words.size() != 3) return std::nullopt;
  const auto epoch = parse_uint(words[0]), serial = parse_uint(words[1]), id = parse_uint(words[2]);
  if (!epoch || !serial || !id) return std::nullopt;
  return SettingsVersion{*epoch, *serial, *id};
}

bool KeptSettings::has_users() const {
  const auto first = entries.lower_bound({SettingKind::kUser, ""});
  return first != entries.end() && first->first.kind == SettingKind::kUser;
}

KeptSettings KeptSettings::shared_part() const {
  KeptSettings shared{version};
  for (const auto& [name, entry] : entries) {
    if (name.runtime() == Runtime::kShared)
      shared.entries[name] = {entry.value, entry.stamp, entry.is_by_local_client};
  }
  return shared;
}

std::string KeptSettings::text() const {
  std::string all = std::string(kKeptHeading).append(kKeptFormat) + version.text() + "\n";
  for (const auto& [name, entry] : entries) all += kept_line_of(name, entry);
  return all + checksum_line_of(all);
}

Result<KeptSettings> KeptSettings::of(Bytes text) {
  if (!text.starts_with(kKeptHeading)) return Error{"it has no kept settings"};
  if (!text.substr(kKeptHeading.size()).starts_with(kKeptFormat))
    return Error{"it has the format of a later version"};
  Bytes rest = text.substr(0, text.rfind(kKeptChecksum));
  if (text.substr(rest.size()) != checksum_line_of(rest)) return Error{"its checksum is wrong"};
  const auto version =
      SettingsVersion::of(take_until(rest, '\n').substr(kKeptHeading.size() + kKeptFormat.size()));
  if (!version) return Error{"its line 1 is malformed"};
  KeptSettings kept{*version};
  for (size_t number = 2; !rest.empty(); number++) {
    if (!add_kept_line(take_until(rest, '\n'), kept))
      return Error{"its line " + to_text(number) + " is malformed"};
  }
  return kept;
}

std::string digest_of_value(const SettingValue& value) {
  return value ? hex_digits(sha1(*value)) : "none";
}

}  // namespace cobnut
