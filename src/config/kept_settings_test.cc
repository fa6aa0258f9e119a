#include "config/kept_settings.h"

#include <doctest/doctest.h>

namespace cobnut {
namespace {

KeptSettings some_kept_settings() {
  KeptSettings kept{{3, 7, INT64_MAX}};
  kept.entries[{SettingKind::kOption, "timeout"}] = {"300", 1};
  kept.entries[{SettingKind::kOption, "masterauth"}] = {"", 2, true, false, {"none"}};
  kept.entries[{SettingKind::kUser, "gone"}] = {std::nullopt, 3};
  kept.entries[{SettingKind::kMap, std::string("a\nchecksum \"\0\xff*", 15)}] = {"ttl 5m\n", 4,
                                                                                 false, true};
  return kept;
}

TEST_CASE("kept settings: their text keeps each byte, and tells an empty value from none") {
  const KeptSettings kept = some_kept_settings();
  CHECK(*KeptSettings::of(kept.text()) == kept);
  CHECK(*KeptSettings::of(KeptSettings().text()) == KeptSettings());
}

TEST_CASE("kept settings: each cut and each changed byte is found") {
  const std::string text = some_kept_settings().text();
  for (size_t i = 0; i < text.size(); i++) {
    std::string changed = text;
    changed[i] ^= 1;
    CHECK(!KeptSettings::of(changed).ok());
    CHECK(!KeptSettings::of(text.substr(0, i)).ok());
  }
  CHECK(KeptSettings::of("cobnut-settings 2 ...").error() ==
        "it has the format of a later version");
}

TEST_CASE("kept settings: other members get neither local options nor this server's marks") {
  KeptSettings kept = some_kept_settings();
  kept.entries[{SettingKind::kOption, "option-of-a-later-version"}] = {"1", 5};
  const KeptSettings shared = kept.shared_part();
  CHECK(shared.entries.size() == kept.entries.size() - 1);
  CHECK(!shared.entries.contains({SettingKind::kOption, "masterauth"}));
  for (const auto& [name, entry] : shared.entries) CHECK(!entry.is_forbidden);
}

TEST_CASE("settings: each option takes its own value back") {
  const SettingValues defaults = values_of(Options());
  Options options;
  for (const auto& [name, value] : defaults) {
    CAPTURE(name.name);
    if (name.option()->is_settable()) CHECK(set_value(options, name, value).ok());
  }
  CHECK(changes_between(defaults, values_of(options)).empty());
}

}  // namespace
}  // namespace cobnut
