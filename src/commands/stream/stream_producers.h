// What XADD, XCFGSET and XIDMPRECORD do with the idempotent producers of a stream.
#pragma once

#include "commands/stream/stream_parts.h"

namespace cobnut {

// The limits of the stream, or those of the options if it has none yet.
ProducerLimits producer_limits(const Context& cx, const StreamValue& stream);
// The entry that a message has become, if the stream still knows it.
std::optional<StreamId> find_message(const Context& cx, const StreamValue& stream,
                                     MessageName message);
void record_limits(Context& cx, const Key& key, ProducerLimits limits);

// Makes a stream remember a message. The caller commits the change between the two steps.
class NewMessage {
 public:
  NewMessage(Context& cx, StreamValue& stream, MessageName name, StreamId entry);
  // Schedules its expiry. `records`: false if the whole value is recorded instead.
  void committed(const Key& key, bool records = true) const;

 private:
  Context& cx_;
  const MessageName name_;
  const StreamId entry_;
  std::optional<ProducerLimits> first_limits_;  // that the stream has taken from the options
};

}  // namespace cobnut
