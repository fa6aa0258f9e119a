// XCFGSET and XIDMPRECORD: what a stream remembers of its idempotent producers.
#include "base/text.h"
#include "command_api/arguments.h"
#include "command_api/changes/effects.h"
#include "commands/families.h"
#include "commands/stream/stream_producers.h"
#include "server_state/server.h"

namespace cobnut {
namespace {

struct IdmpParameter {
  const char* name;
  int64_t max;
  const char* unit;
  std::optional<int64_t> value = std::nullopt;

  // False: an error is replied.
  bool parse(Context& cx, Bytes text) {
    if (value) {
      cx.reply.error_format(err::kIdmpLimitTwice, name);
      return false;
    }
    value = integer_argument(cx, text);
    if (!value) return false;
    if (*value >= 1 && *value <= max) return true;
    cx.reply.error_format(err::kIdmpLimitRange, name, static_cast<int>(max), unit);
    return false;
  }
};

std::optional<ProducerLimits> parse_producer_limits(Context& cx, Args args, ProducerLimits old) {
  if (args.size() == 2) return nothing(cx, err::kNoParameter);
  IdmpParameter seconds{"IDMP-DURATION", ProducerLimits::kSecondsMax, "seconds"};
  IdmpParameter iids{"IDMP-MAXSIZE", ProducerLimits::kIidsMax, "entries"};
  for (size_t i = 2; i < args.size(); i += 2) {
    const bool is_duration = equal_ignore_case(args[i], "idmp-duration");
    if (i + 1 == args.size() || !(is_duration || equal_ignore_case(args[i], "idmp-maxsize")))
      return nothing(cx, err::kSyntax);
    if (!(is_duration ? seconds : iids).parse(cx, args[i + 1])) return std::nullopt;
  }
  return ProducerLimits{seconds.value.value_or(old.seconds), iids.value.value_or(old.iids)};
}

void cmd_xcfgset(Context& cx, Args args) {
  StreamValue* stream = nullptr;
  if (!edit_stream(cx, args.key(), &stream)) return;
  if (stream == nullptr) return cx.reply.error(err::kNoSuchKey);
  const ProducerLimits old = producer_limits(cx, *stream);
  const std::optional<ProducerLimits> limits = parse_producer_limits(cx, args, old);
  if (!limits) return;
  if (stream->producers() == nullptr || *limits != old) {
    stream->track_producers(*limits);
    stream_changed(cx, args.key(), Event::kNone);
    record_limits(cx, args.key(), *limits);
  }
  cx.reply.ok();
}

void cmd_xidmprecord(Context& cx, Args args) {
  const std::optional<StreamId> id = stream_id_argument(cx, args[4]);
  if (!id) return;
  const MessageName name{args[2], args[3]};
  if (name.producer.empty()) return cx.reply.error(err::kEmptyProducer);
  if (name.iid.empty()) return cx.reply.error(err::kEmptyIid);
  StreamValue* stream = nullptr;
  if (!edit_stream(cx, args.key(), &stream)) return;
  if (stream == nullptr) return cx.reply.error(err::kNoSuchKey);
  if (!cx.client.replays) {  // else the iid was free by the clock of its master
    if (!stream->contains(*id)) return cx.reply.error(err::kNoSuchMessage);
    if (const std::optional<StreamId> known = find_message(cx, *stream, name))
      return *known == *id ? cx.reply.ok() : cx.reply.error(err::kIidTaken);
  }
  const NewMessage message(cx, *stream, name, *id);
  stream_changed(cx, args.key(), Event::kNone);
  message.committed(args.key());
  cx.reply.ok();
}

constexpr CommandSpec kStreamProducerRows[] = {
    {.name = "xcfgset",
     .run = cmd_xcfgset,
     .arity = -2,
     .flags = kWrite | kFast,
     .key_flags = "RW update",
     .since = "8.6.0",
     .complexity = "O(N log N) where N is the number of idempotent ids that are forgotten",
     .summary = "Sets for how long a stream keeps idempotent ids, and how many of them.",
     .syntax = "key [IDMP-DURATION idmp-duration:integer] [IDMP-MAXSIZE idmp-maxsize:integer]"},
    {.name = "xidmprecord",
     .run = cmd_xidmprecord,
     .arity = 5,
     .flags = kWrite | kDenyOom | kFast,
     .key_flags = {"RW update", KeyFlags::kIfExists},
     .since = "8.6.2",
     .complexity = "O(log N)",
     .summary = "Gives an entry of a stream an idempotent id, as replication does.",
     .syntax = "key pid iid stream-id"},
};

}  // namespace

constinit const std::span<const CommandSpec> kStreamProducerCommands =
    command_rows<kStreamProducerRows, kStreamGroup>();

}  // namespace cobnut
