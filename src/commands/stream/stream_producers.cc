#include "commands/stream/stream_producers.h"

#include "base/numbers.h"
#include "command_api/changes/effects.h"
#include "server_state/server.h"

namespace cobnut {

ProducerLimits producer_limits(const Context& cx, const StreamValue& stream) {
  if (stream.producers() != nullptr) return stream.producers()->limits;
  const Options& options = cx.server.options.current();
  return {.seconds = options.stream_idmp_duration, .iids = options.stream_idmp_maxsize};
}

std::optional<StreamId> find_message(const Context& cx, const StreamValue& stream,
                                     MessageName message) {
  if (stream.producers() == nullptr) return std::nullopt;
  return stream.producers()->find(message, cx.keys.now_ms());
}

void record_limits(Context& cx, const Key& key, ProducerLimits limits) {
  if (cx.keys.effects() == nullptr) return;
  cx.keys.effects()->write(cx.keys, key,
                           {"XCFGSET", key.bytes, "IDMP-DURATION", to_text(limits.seconds),
                            "IDMP-MAXSIZE", to_text(limits.iids)});
}

NewMessage::NewMessage(Context& cx, StreamValue& stream, MessageName name, StreamId entry)
    : cx_(cx), name_(name), entry_(entry) {
  // A replica runs no background expiry, so each new iid makes room for more than itself.
  constexpr size_t kFreedAtOnce = 16;
  if (stream.producers() == nullptr)
    first_limits_ = stream.track_producers(producer_limits(cx, stream)).limits;
  stream.producers()->free_expired(stream, cx.keys.now_ms(), kFreedAtOnce);
  stream.producers()->add(stream, name, entry);
}

void NewMessage::committed(const Key& key, bool records) const {
  // If there is no memory for the timer, later messages free this one.
  if (const Found found = cx_.keys.peek(key))
    static_cast<void>(cx_.keys.at(key).arm_members(cx_.keys.db(), key, found));
  if (!records || cx_.keys.effects() == nullptr) return;
  if (first_limits_) record_limits(cx_, key, *first_limits_);
  cx_.keys.effects()->write(
      cx_.keys, key, {"XIDMPRECORD", key.bytes, name_.producer, name_.iid, stream_id_text(entry_)});
}

}  // namespace cobnut
