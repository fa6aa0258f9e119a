// The features that older releases of Cobnut lack, with one row for each. An older server would
// lose such data without an error. As a replica it skips unknown commands and acknowledges them,
// and at a start it may skip their records in the AOF.
//
// A new feature takes one row in kFeatureRows, and code that notes its use (feature_use.h).
// src/NEW_TYPE.md lists what follows from the row. Any thread, no state.
#pragma once

#include <cstddef>
#include <cstdint>
#include <initializer_list>
#include <span>

#include "base/bytes.h"
#include "keyspace/values/value_types.h"

namespace cobnut {

namespace rdb {
class Loaded;
}  // namespace rdb

using FeatureSet = uint32_t;  // Bit i stands for row i of the table.

constexpr uint32_t type_bits(std::initializer_list<Type> types) {
  uint32_t bits = 0;
  for (const Type type : types) bits |= 1U << static_cast<int>(type);
  return bits;
}

// A row has either a refusal or a fallback.
struct FeatureRow {
  Bytes name;               // Completes "a replica lacks ..." in errors and log lines.
  uint32_t types = 0;       // The value types that the feature adds, as type_bits().
  Bytes release;            // The first release that has the feature.
  uint16_t log_format = 0;  // The AOF gets at least this format once the feature is used.
  Bytes capability;         // A replica announces the feature with REPLCONF capa and this word.

  // The error for the first use while a Cobnut replica lacks the feature. After the first use, such
  // a replica gets this error for PSYNC (I38).
  Bytes refusal = {};

  // Completes the warning "replica ... gets ...", for a replica that lacks the feature. That
  // replica gets a simpler form of the data (replication/master/converter.h).
  Bytes fallback = {};
  Bytes advice = {};  // Ends that warning if the replica is not Cobnut.
};

// Add new rows at the end.
inline constexpr FeatureRow kFeatureRows[] = {
    {.name = "JSON and Bloom filters",
     .types = type_bits({Type::kJson, Type::kBloom}),
     .release = "0.3.0",
     .log_format = 5,
     .capability = "cobnut-modules",
     .refusal =
         "ERR a replica lacks JSON and Bloom filters: upgrade it to Cobnut 0.3.0 or later first"},
    {.name = "idempotent producers and released entries of streams",
     .release = "0.4.0",
     .log_format = 6,
     .capability = "cobnut-streams",
     .fallback = "no idempotent ids of streams, and gets the entries that XNACK has released as "
                 "those of a consumer without a name",
     .advice = "If it is Redis 8.8 or later, name it in repl-xnack-replicas"},
    {.name = "suggestions",
     .types = type_bits({Type::kSuggestions}),
     .release = "0.6.0",
     .log_format = 7,
     .capability = "cobnut-suggestions",
     .refusal = "ERR a replica lacks suggestions: upgrade it to Cobnut 0.6.0 or later first"},
    {.name = "synonyms",
     .release = "0.6.0",
     .log_format = 7,
     .capability = "cobnut-synonyms",
     .refusal = "ERR a replica lacks synonyms: upgrade it to Cobnut 0.6.0 or later first"},
};

// Lookups in a list of rows. The server uses kFeatures, and tests can bring rows of their own.
class FeatureTable {
 public:
  explicit constexpr FeatureTable(std::span<const FeatureRow> rows) : rows_(rows) {}

  constexpr std::span<const FeatureRow> rows() const { return rows_; }
  // Calls f(const FeatureRow&) for each of these features, oldest first.
  template <typename F>
  constexpr void for_each(FeatureSet features, F f) const {
    for (size_t i = 0; i < rows_.size(); i++) {
      if (features >> i & 1) f(rows_[i]);
    }
  }
  // Returns the oldest of these features, or nullptr if the set is empty.
  constexpr const FeatureRow* oldest(FeatureSet features) const {
    for (size_t i = 0; i < rows_.size(); i++) {
      if (features >> i & 1) return &rows_[i];
    }
    return nullptr;
  }

  // Returns the features whose rows satisfy matches(const FeatureRow&).
  template <typename Predicate>
  constexpr FeatureSet where(Predicate matches) const {
    FeatureSet features = 0;
    for (size_t i = 0; i < rows_.size(); i++) {
      if (matches(rows_[i])) features |= 1U << i;
    }
    return features;
  }
  // Returns the feature that added this type, or 0 if every release has the type.
  constexpr FeatureSet of_type(Type type) const {
    return where([type](const FeatureRow& row) { return (row.types & type_bits({type})) != 0; });
  }
  // Returns the feature that this word announces, or 0. The word must be in lower case.
  constexpr FeatureSet of_capability(Bytes word) const {
    return where([word](const FeatureRow& row) { return row.capability == word; });
  }
  constexpr FeatureSet with_refusal() const {
    return where([](const FeatureRow& row) { return !row.refusal.empty(); });
  }
  constexpr FeatureSet with_fallback() const {
    return where([](const FeatureRow& row) { return !row.fallback.empty(); });
  }

  // Whether each row is complete, and has a capability and types of its own. Its AOF format is
  // later than that of the row before it, or the same if the release is the same.
  constexpr bool is_well_formed() const {
    uint32_t types = 0;
    uint16_t log_format = 0;
    for (size_t i = 0; i < rows_.size(); i++) {
      const FeatureRow& row = rows_[i];
      const auto names = [&row](Bytes text) { return row.refusal.find(text) != Bytes::npos; };
      const bool refuses = names(row.name) && names(row.release) && row.fallback.empty();
      const bool falls_back = row.refusal.empty() && !row.fallback.empty() && !row.advice.empty();
      const bool shares_format =
          i > 0 && row.release == rows_[i - 1].release && row.log_format == log_format;
      if (row.name.empty() || row.release.empty() || !(refuses || falls_back) ||
          !row.capability.starts_with("cobnut-") || of_capability(row.capability) != 1U << i ||
          (row.types & types) != 0 || (row.log_format <= log_format && !shares_format))
        return false;
      types |= row.types;
      log_format = row.log_format;
    }
    return true;
  }

 private:
  std::span<const FeatureRow> rows_;
};

inline constexpr FeatureTable kFeatures(kFeatureRows);
static_assert(kFeatures.is_well_formed());

constexpr FeatureSet kModuleTypesFeature = kFeatures.of_capability("cobnut-modules");
constexpr FeatureSet kExtendedStreamsFeature = kFeatures.of_capability("cobnut-streams");
static_assert(kModuleTypesFeature != 0 && kExtendedStreamsFeature != 0);
constexpr FeatureSet kSynonymsFeature = kFeatures.of_capability("cobnut-synonyms");
static_assert(kSynonymsFeature != 0);

// Returns the features that a deserialized value uses.
FeatureSet features_of(const rdb::Loaded& loaded);
// Returns the feature that added the type of the value in a DUMP payload, or 0. It reads only the
// first bytes, and the payload may be malformed.
FeatureSet feature_of_payload(Bytes payload);
// Returns the features that the replica set record of a search index uses. It may be malformed.
FeatureSet features_of_index(Bytes record);

}  // namespace cobnut
