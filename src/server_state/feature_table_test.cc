#include "server_state/feature_table.h"

#include <doctest/doctest.h>

#include <array>
#include <atomic>
#include <cstdint>
#include <vector>

#include "rdb/module_fields.h"
#include "rdb/writer.h"
#include "server_state/feature_use.h"

namespace cobnut {
namespace {

// Lists stand in for a value type that a later release adds.
constexpr FeatureRow kListsRow = {
    .name = "lists",
    .types = type_bits({Type::kList}),
    .release = "9.0.0",
    .log_format = 99,
    .capability = "cobnut-lists",
    .refusal = "ERR a replica lacks lists: upgrade it to Cobnut 9.0.0 or later first"};
constexpr FeatureRow kThreeRows[] = {kFeatureRows[0], kFeatureRows[1], kListsRow};
constexpr FeatureTable kThree(kThreeRows);
constexpr FeatureSet kLists = kThree.of_type(Type::kList);

std::vector<uint16_t> log_formats_of(FeatureSet features) {
  std::vector<uint16_t> formats;
  kThree.for_each(features, [&](const FeatureRow& row) { formats.push_back(row.log_format); });
  return formats;
}

bool accepts_third_row(const FeatureRow& row) {
  const std::array rows = {kFeatureRows[0], kFeatureRows[1], row};
  return FeatureTable(rows).is_well_formed();
}

TEST_CASE("features: a third row gives a new type a capability and an AOF format") {
  CHECK(kThree.is_well_formed());
  CHECK(kLists == 4);
  CHECK(kThree.of_capability("cobnut-lists") == kLists);
  CHECK(kThree.of_capability("cobnut") == 0);
  CHECK(kThree.of_type(Type::kBloom) == kModuleTypesFeature);
  CHECK(kThree.of_type(Type::kStream) == 0);
  CHECK(kThree.of_type(Type::kEnd) == 0);
  CHECK(kThree.with_refusal() == (kModuleTypesFeature | kLists));
  CHECK(kThree.with_fallback() == kExtendedStreamsFeature);
  CHECK(log_formats_of(0).empty());
  CHECK(log_formats_of(kLists | kModuleTypesFeature) == std::vector<uint16_t>{5, 99});
}

TEST_CASE("features: only rows of one release share an AOF format") {
  FeatureRow row = kListsRow;
  row.log_format = kFeatureRows[1].log_format;
  CHECK_FALSE(accepts_third_row(row));
  row.release = kFeatureRows[1].release;
  row.refusal = "ERR a replica lacks lists: upgrade it to Cobnut 0.4.0 or later first";
  CHECK(accepts_third_row(row));
}

TEST_CASE("features: a replica that lacks only the third row blocks only that feature") {
  const std::atomic<bool> is_replica{false};
  FeatureUse use(kThree, is_replica);
  use.set_lacked_by_replicas(~(kModuleTypesFeature | kExtendedStreamsFeature));
  CHECK(use.refused() == kLists);
  CHECK(use.try_note(kLists | kModuleTypesFeature) == kListsRow.refusal);
  CHECK(use.used() == 0);
  CHECK(use.try_note(kModuleTypesFeature).empty());
  CHECK(use.refusal(kLists) == kListsRow.refusal);

  use.set_lacked_by_replicas(0);
  CHECK(use.try_note(kLists).empty());
  CHECK(use.used() == (kModuleTypesFeature | kLists));
}

TEST_CASE("features: only a master refuses, and only the first use of a feature without fallback") {
  std::atomic<bool> is_replica{true};
  FeatureUse use(kThree, is_replica);
  use.set_lacked_by_replicas(~FeatureSet{0});
  CHECK(use.refused() == 0);
  is_replica.store(false);
  CHECK(use.refused() == (kModuleTypesFeature | kLists));
  CHECK(use.refusal(kModuleTypesFeature | kLists) == kFeatureRows[0].refusal);
  CHECK(use.try_note(kExtendedStreamsFeature).empty());
  use.note(kLists);
  CHECK(use.refused() == kModuleTypesFeature);
}

TEST_CASE("features: a row that is incomplete or repeats an earlier one is rejected") {
  std::array<FeatureRow, 6> rows{};
  rows.fill(kListsRow);
  rows[0].refusal = {};
  rows[1].fallback = "no lists";
  rows[2].release = "9.1.0";
  rows[3].capability = "cobnut-streams";
  rows[4].log_format = 6;
  rows[5].types = type_bits({Type::kJson});
  CHECK(accepts_third_row(kListsRow));
  for (const FeatureRow& row : rows) CHECK_FALSE(accepts_third_row(row));
}

TEST_CASE("features: the first bytes of a DUMP payload tell the feature of its type") {
  for (const uint64_t id : {rdb::kJsonTextId, rdb::kValkeyBloomId, uint64_t{1}}) {
    rdb::Writer out;
    rdb::ModuleWriter(out, id).end();
    CHECK(feature_of_payload(out.take()) == kModuleTypesFeature);
  }
  CHECK(feature_of_payload("\x07") == kModuleTypesFeature);
  for (const Bytes other : {"", "\x01", "\x1b", "\x3f", "\xff"})
    CHECK(feature_of_payload(other) == 0);
}

}  // namespace
}  // namespace cobnut
