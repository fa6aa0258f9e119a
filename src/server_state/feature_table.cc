#include "server_state/feature_table.h"

#include <algorithm>

#include "base/arena.h"
#include "rdb/codec.h"
#include "rdb/format.h"
#include "rdb/reader.h"
#include "resp/parser.h"

namespace cobnut {

FeatureSet features_of(const rdb::Loaded& loaded) {
  return kFeatures.of_type(loaded.value.type) |
         (loaded.is_extended_stream ? kExtendedStreamsFeature : 0);
}

FeatureSet feature_of_payload(Bytes payload) {
  rdb::Reader in(payload);
  const uint8_t first = in.byte();
  if (in.failed() || first >= rdb::kTypesEnd) return 0;
  const bool is_module = first == static_cast<uint8_t>(rdb::ValueType::kModule);
  const uint64_t module_id = is_module ? in.length() : 0;
  for (const TypeRow& row : kTypeRows) {
    const rdb::Codec& codec = rdb::codec_of(row.type);
    if (is_module ? std::ranges::count(codec.module_ids, module_id) > 0
                  : (codec.reads >> first & 1) != 0)
      return kFeatures.of_type(row.type);
  }
  return is_module ? kModuleTypesFeature : 0;
}

// The synonyms are a second RESP array.
FeatureSet features_of_index(Bytes record) {
  RequestParser parser;
  Arena arena;
  if (record.empty() || parser.next(record, {}, arena) != RequestParser::Outcome::kRequest)
    return 0;
  return parser.consumed() < record.size() ? kSynonymsFeature : 0;
}

}  // namespace cobnut
