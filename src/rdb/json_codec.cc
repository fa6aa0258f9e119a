// A document is one string. It is written as JSON text, which Redis and Valkey both read.
#include "base/random.h"
#include "rdb/codec.h"
#include "rdb/module_fields.h"
#include "types/json/document.h"
#include "types/json/pack.h"
#include "types/json/print.h"

namespace cobnut::rdb {
namespace {

bool save_json(Writer& out, const Entry& entry, int64_t) {
  ModuleWriter fields(out, kJsonTextId);
  fields.text(json::text_of(json::root_of(entry)));
  fields.end();
  return true;
}

void digest_json(Digest& digest, const Entry& entry, int64_t) {
  digest.mix(json::text_of(json::root_of(entry)));
}

// The key is not known here, so each document counts as one of another key.
bool load_json(Reader& in, ValueType, const Options& options, Loaded& loaded) {
  ModuleReader fields(in);
  const Bytes text = fields.text(&loaded.bytes);
  if (!fields.end()) return false;
  const json::PackOptions how{{options.json_shared_names, fast_random()}, json::kForeignDepthMax};
  json::Buffer packed;
  if (fields.id() == kJsonTextId ? !json::pack(text, how, packed)
                                 : !json::pack_cbor(text, how, packed))
    return false;
  loaded.value = json::value_of(packed.bytes(), loaded.keyspace.heap());
  loaded.value.bytes = loaded.bytes = loaded.value.bytes;
  return true;
}

constexpr uint64_t kJsonIds[] = {kJsonTextId, kJsonCborId};

}  // namespace

const Codec kJsonCodec = {
    .type = Type::kJson,
    .module_ids = kJsonIds,
    .save = save_json,
    .digest = digest_json,
    .load = load_json,
};

}  // namespace cobnut::rdb
