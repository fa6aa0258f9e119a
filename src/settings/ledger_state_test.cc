#include "settings/ledger_state.h"

#include <doctest/doctest.h>

#include "base/sha1.h"
#include "base/text.h"

namespace cobnut {
namespace {

const SettingName kTimeout{SettingKind::kOption, "timeout"},
    kMasterauth{SettingKind::kOption, "masterauth"}, kBob{SettingKind::kUser, "bob"};

// Version 0.7.0 wrote this file. A flag had set `timeout`, and the configuration lacked `carol`.
constexpr char kFileOfRelease[] =
    "cobnut-settings 1 0 5 0\n"
    "option \"maxmemory\" 1 l- \"c8a4c800fbaf09be137183c104471018e3207f19\" \"20971520"
    "0\"\n"
    "option \"timeout\" 2 l- \"unknown\" \"9\"\n"
    "user \"alice\" 3 l- \"9725d7eb4e91d061ba33703b461f3439e3e632d8 on nopass saniti"
    "ze-payload ~a:* resetchannels -@all +get\" \"on nopass sanitize-payload ~a:* r"
    "esetchannels -@all +get +set\"\n"
    "user \"bob\" 4 l- \"76a9aaf0f90bfc546fb0405fe7d670c8b6103b85 on nopass sanitize"
    "-payload ~b:* resetchannels -@all +get\"\n"
    "user \"carol\" 5 l- \"none\" \"on nopass sanitize-payload resetchannels -@all +pi"
    "ng\"\n"
    "checksum ed91addb24a42fa82cc8367bb991b7934b223dcd\n";

Configuration files_with(const SettingValues& values) {
  return {.values = values, .entries = values};
}

LedgerContext context_with(const SettingValues& values, bool is_in_group = false) {
  return {.is_in_group = is_in_group, .adopted = files_with(values)};
}

KeptSettings changed(const KeptSettings& before, const LedgerContext& context,
                     const SettingValues& changes) {
  const KeptSettings next = after_changes(before, context, changes, Options(), true);
  check_transition({before}, {next}, context);
  return next;
}

TEST_CASE("ledger: a file of 0.7.0 is read into typed fields, and written again byte for byte") {
  Result<KeptSettings> kept = KeptSettings::of(kFileOfRelease);
  REQUIRE(kept.ok());
  CHECK(kept->text() == kFileOfRelease);
  CHECK(kept->entries.at(kTimeout).basis == SettingBasis());
  CHECK(kept->entries.at({SettingKind::kUser, "carol"}).basis == SettingBasis{"none"});
  const KeptSetting& bob = kept->entries.at(kBob);
  CHECK(!bob.value);
  CHECK(bob.basis.rules == "on nopass sanitize-payload ~b:* resetchannels -@all +get");
  CHECK(bob.basis.digest == digest_of_value(bob.basis.rules));
}

TEST_CASE("ledger: any text of a basis is written as it was read") {
  for (const std::string basis : {"", " ", "edited", "edited ", "edited unknown", "unknown x",
                                  "edited edited a", "edited 12 on  nopass "}) {
    std::string text = "cobnut-settings 1 1 2 3\nuser \"bob\" 1 -- \"" + basis + "\"\n";
    text += "checksum " + hex_digits(sha1(text)) + "\n";
    Result<KeptSettings> kept = KeptSettings::of(text);
    REQUIRE(kept.ok());
    CHECK(kept->text() == text);
    CHECK(kept->entries.at(kBob).is_outranked() == basis.starts_with("edited "));
  }
}

TEST_CASE("ledger: a change raises the version once, and the files' value needs no entry") {
  const LedgerContext context = context_with({{kTimeout, "1"}});
  const KeptSettings kept = changed({}, context, {{kTimeout, "2"}});
  CHECK(kept.version.serial == 1);
  CHECK(changed(kept, context, {{kTimeout, "2"}}) == kept);
  CHECK(changed(kept, context, {{kTimeout, "1"}}) == KeptSettings{{0, 2, 0}});
  CHECK(after_removal(kept, context, kept, kTimeout) == KeptSettings{{0, 2, 0}});
}

TEST_CASE("ledger: a group records each shared change, and its version ignores local ones") {
  const LedgerContext context = context_with({{kTimeout, "1"}}, true);
  CHECK(changed({}, context, {{kTimeout, "1"}}).entries.contains(kTimeout));
  const KeptSettings local = changed({}, context, {{kMasterauth, "x"}});
  CHECK(local.entries.contains(kMasterauth));
  CHECK(local.version == SettingsVersion());
}

TEST_CASE("ledger: an edit drops the entry, but in a group only marks it until it is undone") {
  const LedgerContext context = context_with({{kTimeout, "1"}});
  const KeptSettings kept = changed({}, context, {{kTimeout, "2"}});
  const Configuration edited = files_with({{kTimeout, "3"}});
  CHECK(after_edits(kept, edited, context).entries.empty());
  const KeptSettings marked = after_edits(kept, edited, context_with({}, true));
  CHECK(marked.entries.at(kTimeout).is_outranked());
  CHECK(value_after_edits(edited, kTimeout, marked.entries.at(kTimeout)) == "3");
  CHECK(after_edits(marked, context.adopted, context_with({}, true)) == kept);
}

TEST_CASE("ledger: a flag wins once it has changed, or if 0.7.0 has saved no basis for it") {
  LedgerContext context = context_with({{kTimeout, "1"}});
  context.adopted.places[kTimeout] = "";
  const KeptSettings kept = changed({}, context, {{kTimeout, "2"}});
  CHECK(after_edits(kept, context.adopted, context) == kept);
  const KeptSettings of_release{{0, 1, 0}, {{kTimeout, {"2", 1}}}};
  CHECK(after_edits(of_release, context.adopted, context).entries.empty());
  CHECK(after_edits(of_release, files_with({}), context).entries.contains(kTimeout));
  context.adopted.values[kTimeout] = context.adopted.entries[kTimeout] = "3";
  CHECK(after_edits(kept, context.adopted, context).entries.empty());
}

TEST_CASE("ledger: a member's own login raises no version, and outlives received settings") {
  LedgerContext context = context_with({}, true);
  context.own_login = {kBob};
  const KeptSettings kept = changed({{1, 0, 7}}, context, {{kBob, "on"}});
  CHECK(kept.version.serial == 0);
  const KeptSettings shared{{1, 1, 7}, {{kBob, {"off", 1}}}};
  CHECK(step_for_received({kept}, context, shared, Options()).next.kept.entries == kept.entries);
  CHECK(!permitted_values(shared, context, Options()).ok());
}

TEST_CASE("ledger: a change overrides an edit that no reload has applied") {
  LedgerContext context = context_with({{kTimeout, "1"}});
  context.on_disk = files_with({{kTimeout, "3"}});
  const KeptSettings kept = changed({}, context, {{kTimeout, "2"}});
  CHECK(after_edits(kept, *context.on_disk, context) == kept);
}

TEST_CASE("ledger: received settings replace the shared ones, and wait to be applied") {
  const LedgerContext context = context_with({{kTimeout, "1"}}, true);
  const LedgerState before{
      changed({}, context, {{kTimeout, "2"}, {kMasterauth, "x"}}), {}, {{kTimeout, "an error"}}};
  const KeptSettings shared{{1, 0, 7}, {{kBob, {"on", 1}}}};
  const LedgerState next = step_for_received(before, context, shared, Options()).next;
  check_transition(before, next, context);
  CHECK(next.kept.shared_part() == shared);
  CHECK(next.kept.entries.contains(kMasterauth));
  CHECK(next.untried == std::set{kTimeout, kBob});
  CHECK(next.failed.empty());
  const LedgerStep step = step_for_pending(next, context, Options());
  CHECK(step.changes == SettingValues{{kTimeout, "1"}, {kBob, "on"}});
  CHECK(step.next.untried.empty());
}

TEST_CASE("ledger: a member keeps a deletion that the master dropped, if its files have the user") {
  SettingValues deletions;
  for (int i = 0; i < 1000; i++) deletions[{SettingKind::kUser, std::to_string(i)}] = std::nullopt;
  const LedgerContext master = context_with({}, true), member = context_with({{kBob, "on"}}, true);
  const KeptSettings first = changed({{1, 0, 7}}, master, {{kBob, std::nullopt}});
  const KeptSettings later = changed(first, master, deletions);
  CHECK(!later.entries.contains(kBob));
  const LedgerState next = step_for_received({first}, member, later, Options()).next;
  CHECK(next.kept.entries.at(kBob).stamp == 0);
  CHECK(!next.untried.contains(kBob));
  CHECK(after_renewal(next.kept, member, kBob).entries.at(kBob).stamp == 1002);
}

}  // namespace
}  // namespace cobnut
