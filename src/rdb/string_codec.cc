#include "rdb/codec.h"

namespace cobnut::rdb {
namespace {

bool save_string(Writer& out, const Entry& entry, int64_t) {
  out.type(ValueType::kString);
  TextBuffer buffer;
  out.text(entry.text(buffer));
  return true;
}

void digest_string(Digest& digest, const Entry& entry, int64_t) {
  TextBuffer buffer;
  digest.mix(entry.text(buffer));
}

bool load_string(Reader& in, ValueType, const Options&, Loaded& loaded) {
  const Bytes text = in.text(&loaded.bytes);
  loaded.value = string_value(text);
  return !in.failed();
}

}  // namespace

const Codec kStringCodec = {
    .type = Type::kString,
    .reads = reads({ValueType::kString}),
    .save = save_string,
    .digest = digest_string,
    .load = load_string,
};

}  // namespace cobnut::rdb
