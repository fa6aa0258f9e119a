#include "rdb/codec.h"

#include <algorithm>
#include <iterator>

#include "base/assert.h"
#include "keyspace/values/collection.h"
#include "rdb/crc64.h"
#include "rdb/dump_memory.h"

namespace cobnut::rdb {
namespace {

constexpr const Codec* kCodecs[] =  // by Type
    {&kStringCodec, &kListCodec, &kSetCodec,   &kZsetCodec,       &kHashCodec,
     &kStreamCodec, &kJsonCodec, &kBloomCodec, &kSuggestionsCodec};
static_assert(std::size(kCodecs) == kTypeCount, "each Type needs a codec");

const Codec* codec_of_module(Reader ahead) {
  const uint64_t id = ahead.length();
  for (const Codec* codec : kCodecs)
    if (std::ranges::count(codec->module_ids, id) > 0) return codec;
  return nullptr;
}

const Codec* codec_that_reads(uint8_t type, const Reader& in) {
  if (static_cast<ValueType>(type) == ValueType::kModule) return codec_of_module(in);
  if (type >= kTypesEnd) return nullptr;
  for (const Codec* codec : kCodecs)
    if (codec->reads & uint64_t{1} << type) return codec;
  return nullptr;
}

}  // namespace

const Codec& codec_of(Type type) {
  const Codec& codec = *kCodecs[static_cast<size_t>(type)];
  DEBUG_ASSERT(codec.type == type);
  return codec;
}

Loaded::~Loaded() {
  if (value.collection != nullptr) keyspace.heap().discard(value.collection);
}

std::optional<std::string> dump(const Entry& entry, int64_t now_ms, listpack::Backlen backlen,
                                Bytes trailer) {
  Writer out(LongTexts::kCompressed, Deadlines::kAll, backlen);
  out.expect(plain_dump_bytes(entry));
  if (!codec_of(entry.type()).save(out, entry, now_ms)) return std::nullopt;
  out.raw(trailer);
  out.finish();
  return out.take();
}

listpack::Backlen default_backlen(const Options& options) {
  return options.rdb_reader == RdbReader::kRedis70 ? listpack::Backlen::kWide
                                                   : listpack::Backlen::kNarrow;
}

void append_value_body(std::string& to, const Entry& entry) {
  Writer out(std::move(to), LongTexts::kPlain);
  ASSERT(codec_of(entry.type()).save(out, entry, INT64_MIN));
  to = out.take();
}

bool is_known_type(uint8_t type, const Reader& in) { return codec_that_reads(type, in) != nullptr; }

std::optional<Bytes> checked_payload(Bytes payload, bool may_lack_sum) {
  if (payload.size() < kFooterBytes) return std::nullopt;
  Reader footer(payload.substr(payload.size() - kFooterBytes));
  const auto version = footer.fixed<uint16_t>();
  const Bytes summed = payload.substr(0, payload.size() - sizeof(uint64_t));
  const auto sum = footer.fixed<uint64_t>();
  const bool has_sum = sum != 0 || !may_lack_sum;
  if (!readable_version(version) || (has_sum && sum != crc64(0, summed))) return std::nullopt;
  return payload.substr(0, payload.size() - kFooterBytes);
}

bool load(Bytes body, const Options& options, Loaded& loaded) {
  Reader in(body);
  return load(in, options, loaded);
}

bool load(Reader& body, const Options& options, Loaded& loaded) {
  const uint8_t type = body.byte();
  if (body.failed() || !load(body, type, options, loaded)) return false;
  loaded.trailer = body.raw(body.left());  // Redis passes over it
  return true;
}

bool load(Reader& in, uint8_t type, const Options& options, Loaded& loaded) {
  const Codec* const codec = codec_that_reads(type, in);
  return codec != nullptr && codec->load(in, static_cast<ValueType>(type), options, loaded);
}

}  // namespace cobnut::rdb
