// XREAD and XREADGROUP: what is new in several streams, for everybody or for one group's consumer.
// With BLOCK they wait until one of the streams has something.
#include <string>
#include <unordered_map>

#include "base/text.h"
#include "command_api/arguments.h"
#include "commands/families.h"
#include "commands/stream/read_budget.h"
#include "commands/stream/stream_delivery.h"
#include "commands/stream/stream_parts.h"
#include "executor/waits/key_waits.h"

namespace cobnut {
namespace {

struct ReadArguments {
  bool of_group = false;  // XREADGROUP
  std::optional<int64_t> block_ms;
  std::optional<int64_t> claim_idle_ms;
  size_t limit = 0;  // entries of each stream; 0: all
  size_t max_count = ReadBudget::kUnlimited, max_size = ReadBudget::kUnlimited;
  bool acknowledged = false;
  Bytes group, consumer;
  bool group_given = false;
  size_t streams_at = 0;  // the first key
  size_t streams = 0;

  bool has_budget() const { return std::min(max_count, max_size) != ReadBudget::kUnlimited; }
};

// Where STREAMS stands, after options that are well formed; 0: nowhere.
size_t streams_index(std::span<const Bytes> argv) {
  for (size_t i = 1; i < argv.size(); i++) {
    if (equal_ignore_case(argv[i], "streams")) return i;
    if (equal_ignore_case(argv[i], "block") || equal_ignore_case(argv[i], "count") ||
        equal_ignore_case(argv[i], "claim") || equal_ignore_case(argv[i], "maxcount") ||
        equal_ignore_case(argv[i], "maxsize")) {
      i++;
    } else if (equal_ignore_case(argv[i], "group")) {
      i += 2;
    } else if (!equal_ignore_case(argv[i], "noack")) {
      return 0;
    }
  }
  return 0;
}

KeyRange read_keys(std::span<const Bytes> argv) {
  const size_t at = streams_index(argv);
  if (at == 0) return {};
  return {at + 1, 1, (argv.size() - at - 1) / 2};
}

bool may_wait(std::span<const Bytes> argv) {
  return has_option(argv.first(streams_index(argv)), {"block"});
}

// Returns false if it has replied with `error`.
bool parse_budget(Context& cx, Bytes text, Bytes error, size_t* budget) {
  const std::optional<int64_t> number = bounded_argument(cx, text, error, 1);
  if (!number) return false;
  *budget = static_cast<size_t>(*number);
  return true;
}

std::optional<ReadArguments> parse_read(Context& cx, Args args) {
  ReadArguments arguments;
  arguments.of_group = cx.spec.name == "xreadgroup";
  for (size_t i = 1; arguments.streams_at == 0; i++) {
    if (i >= args.size()) return nothing(cx, err::kSyntax);
    const size_t behind = args.size() - i - 1;
    if (equal_ignore_case(args[i], "block") && behind > 0) {
      arguments.block_ms = timeout_argument(cx, args[++i]);
      if (!arguments.block_ms) return std::nullopt;
    } else if (equal_ignore_case(args[i], "count") && behind > 0) {
      const std::optional<int64_t> limit = integer_argument(cx, args[++i]);
      if (!limit) return std::nullopt;
      arguments.limit = *limit > 0 ? static_cast<size_t>(*limit) : 0;
    } else if (equal_ignore_case(args[i], "claim") && behind > 0) {
      if (!arguments.of_group) return nothing(cx, err::kReadClaimOnly);
      arguments.claim_idle_ms = integer_argument(cx, args[++i], err::kReadClaimIdle);
      if (!arguments.claim_idle_ms) return std::nullopt;
      if (*arguments.claim_idle_ms < 0) return nothing(cx, err::kReadClaimNegative);
    } else if (equal_ignore_case(args[i], "streams") && behind > 0) {
      if (behind % 2 != 0) {
        cx.reply.error_format(err::kStreamsUnbalanced, arguments.of_group ? "xreadgroup" : "xread",
                              arguments.of_group ? '>' : '$');
        return std::nullopt;
      }
      arguments.streams_at = i + 1;
      arguments.streams = behind / 2;
    } else if (equal_ignore_case(args[i], "group") && behind >= 2) {
      if (!arguments.of_group) return nothing(cx, err::kReadGroupOnly);
      arguments.group = args[++i];
      arguments.consumer = args[++i];
      arguments.group_given = true;
    } else if (equal_ignore_case(args[i], "noack")) {
      if (!arguments.of_group) return nothing(cx, err::kReadNoackOnly);
      arguments.acknowledged = true;
    } else if (equal_ignore_case(args[i], "maxcount") && behind > 0) {
      if (!parse_budget(cx, args[++i], err::kReadMaxCount, &arguments.max_count))
        return std::nullopt;
    } else if (equal_ignore_case(args[i], "maxsize") && behind > 0) {
      if (!parse_budget(cx, args[++i], err::kReadMaxSize, &arguments.max_size)) return std::nullopt;
    } else {
      return nothing(cx, err::kSyntax);
    }
  }
  if (arguments.of_group && !arguments.group_given) return nothing(cx, err::kReadGroupMissing);
  if (arguments.max_count < arguments.limit) return nothing(cx, err::kReadMaxCountBelowCount);
  return arguments;
}

// One stream of the request.
struct StreamSource {
  size_t index;  // index of the stream's key
  StreamValue* stream = nullptr;
  ConsumerGroup* group = nullptr;
  StreamId after;        // only entries after this id are read
  bool history = false;  // the request reads the consumer's pending entries
};

// "$", ">", "+" (the last entry, as Valkey 8 and Redis 7.4) or an id. False: an error is replied.
bool parse_after(Context& cx, Bytes text, bool of_group, StreamSource* source) {
  if (text == "$") {
    if (of_group) return failed(cx, err::kReadLastOnly);
    if (source->stream != nullptr) source->after = source->stream->last_id();
    return true;
  }
  if (text == ">") {
    if (!of_group) return failed(cx, err::kReadNewOnly);
    source->after = kStreamIdMax;  // until its group tells
    return true;
  }
  if (text == "+") {
    if (of_group)
      return failed(cx,
                    "ERR The + ID is meaningless in the context of XREADGROUP: you want to read "
                    "the history of this consumer by specifying a proper ID, or use the > ID to "
                    "get new messages. The + ID would just return an empty result set.");
    if (source->stream != nullptr && source->stream->length() > 0)
      source->after = source->stream->last_entry_id().previous();
    return true;
  }
  const std::optional<StreamId> id = stream_id_argument(cx, text);
  if (!id) return false;
  source->after = *id;
  return true;
}

// The stream of a key; nullopt: an error is replied.
std::optional<StreamSource> find_source(Context& cx, Args args, const ReadArguments& arguments,
                                        size_t key) {
  StreamSource source{.index = key};
  Keyspace& home = cx.keys.at(args.key(key));
  const Found found = arguments.of_group ? home.find_to_edit(cx.keys.db(), args.key(key))
                                         : home.find(cx.keys.db(), args.key(key));
  if (!type_or_absent(cx, found, Type::kStream)) return std::nullopt;
  source.stream = stream_of(found);
  if (arguments.of_group) {
    if (source.stream != nullptr) source.group = source.stream->find_group(arguments.group);
    if (source.group == nullptr) {
      reply_no_group(cx, err::kReadNoGroup, args.key(key).bytes, arguments.group);
      return std::nullopt;
    }
  }
  const Bytes after = args[arguments.streams_at + arguments.streams + key];
  if (!parse_after(cx, after, arguments.of_group, &source)) return std::nullopt;
  return source;
}

std::optional<std::vector<StreamSource>> find_sources(Context& cx, Args args,
                                                      const ReadArguments& arguments) {
  std::vector<StreamSource> sources;
  sources.reserve(arguments.streams);
  for (size_t i = 0; i < arguments.streams; i++) {
    const std::optional<StreamSource> source = find_source(cx, args, arguments, i);
    if (!source) return std::nullopt;
    sources.push_back(*source);
  }
  return sources;
}

// How far the group of a source will have read once new entries after `after` are read.
StreamId read_up_to(const StreamSource& source, StreamId after, size_t limit) {
  if (limit == 0) return source.stream->last_id();
  StreamValue::Reader reader(*source.stream, after.next(), kStreamIdMax);
  StreamEntry entry;
  for (size_t i = 0; i < limit && reader.next(&entry); i++) after = entry.id;
  return after;
}

// Only those that there is something to read from stay.
void keep_readable(std::vector<StreamSource>& sources, size_t limit) {
  // Where each group begins to read: the same may be named again, and reads on then. Only filled
  // for several streams, as it allocates.
  std::unordered_map<const ConsumerGroup*, StreamId> begun;
  const auto has_some = [&](StreamSource& source) {
    if (source.stream == nullptr) return false;
    if (source.group != nullptr && source.after != kStreamIdMax) {
      source.history = true;  // its own, even if there is none
      return true;
    }
    if (source.group != nullptr) {
      const auto earlier = begun.find(source.group);
      source.after = earlier != begun.end() ? read_up_to(source, earlier->second, limit)
                                            : source.group->last_id;
    }
    if (!source.stream->has_entry_after(source.after)) return false;
    if (source.group != nullptr && sources.size() > 1) begun[source.group] = source.after;
    return true;
  };
  size_t kept = 0;
  for (StreamSource& source : sources) {
    if (has_some(source)) sources[kept++] = source;
  }
  sources.erase(sources.begin() + static_cast<ptrdiff_t>(kept), sources.end());
}

// New entries for a consumer, pending from now on: `delivered`.
void reply_new(Context& cx, const StreamSource& source, Consumer* consumer,
               const ReadArguments& arguments, std::vector<StreamId>* delivered) {
  StreamValue& stream = *source.stream;
  ConsumerGroup& group = *source.group;
  reply_stream_range(cx, stream, source.after.next(), kStreamIdMax, arguments.limit, false,
                     [&](StreamId id) {
                       if (id > group.last_id) stream.advance(group, id);
                       if (arguments.acknowledged) return;
                       group.assign(stream, id, consumer, cx.keys.now_ms(), 1);
                       consumer->active_ms = cx.keys.now_ms();
                       if (delivered != nullptr) delivered->push_back(id);
                     });
}

// The consumer of each source is there from now on, and was seen, even if there is nothing to read.
void see_consumers(Context& cx, Args args, const std::vector<StreamSource>& sources, Bytes name) {
  for (const StreamSource& source : sources) {
    if (!see_consumer(cx, *source.stream, *source.group, name).created) continue;
    const Key key = args.key(source.index);
    stream_changed(cx, key, Event::kXgroupCreateconsumer);
    record_consumer(cx, key, *source.group, name);
  }
}

void reply_for_consumer(Context& cx, const Key& key, const StreamSource& source,
                        const ReadArguments& arguments) {
  if (source.history) {
    ReadBudget unlimited(ReadBudget::kUnlimited, ReadBudget::kUnlimited);
    StreamDelivery delivery(cx, *source.stream, *source.group, arguments.consumer, arguments.limit,
                            unlimited);
    delivery.take_history(source.after);
    delivery.commit(key);
    return delivery.reply();
  }
  Consumer* consumer = source.group->find_consumer(arguments.consumer);
  std::vector<StreamId> ids;
  reply_new(cx, source, consumer, arguments, cx.keys.effects() != nullptr ? &ids : nullptr);
  stream_changed(cx, key, Event::kNone);
  record_pending(cx, key, *source.group, ids);
  record_read_position(cx, key, *source.group);
}

void begin_streams(Context& cx, size_t count) {
  cx.reply.resp() == 2 ? cx.reply.array(count) : cx.reply.map(count);
}

void begin_stream(Context& cx, Bytes name) {
  if (cx.reply.resp() == 2) cx.reply.array(2);
  cx.reply.bulk(name);
}

void reply_sources(Context& cx, Args args, const ReadArguments& arguments,
                   std::span<const StreamSource> sources) {
  begin_streams(cx, sources.size());
  for (const StreamSource& source : sources) {
    const Key key = args.key(source.index);
    begin_stream(cx, key.bytes);
    if (source.group != nullptr) {
      reply_for_consumer(cx, key, source, arguments);
    } else {
      reply_stream_range(cx, *source.stream, source.after.next(), kStreamIdMax, arguments.limit);
    }
  }
}

// The same as reply_sources(), for XREAD with a budget.
void reply_within_budget(Context& cx, Args args, const ReadArguments& arguments,
                         std::span<const StreamSource> sources) {
  ReadBudget budget(arguments.max_count, arguments.max_size);
  std::vector<size_t> counts;
  for (const StreamSource& source : sources) {
    if (budget.is_spent()) break;
    budget.begin_stream(args.key(source.index).bytes);
    size_t& count = counts.emplace_back(0);
    StreamValue::Reader reader(*source.stream, source.after.next(), kStreamIdMax);
    for (StreamEntry entry; !budget.is_spent() && reader.next(&entry);) {
      budget.spend(entry);
      if (++count == arguments.limit) break;
    }
  }
  begin_streams(cx, counts.size());
  for (size_t i = 0; i < counts.size(); i++) {
    begin_stream(cx, args.key(sources[i].index).bytes);
    reply_stream_range(cx, *sources[i].stream, sources[i].after.next(), kStreamIdMax, counts[i]);
  }
}

// The same as read_sources(), for XREADGROUP with CLAIM or a budget.
bool deliver_sources(Context& cx, Args args, const ReadArguments& arguments,
                     std::span<const StreamSource> sources) {
  ReadBudget budget(arguments.max_count, arguments.max_size);
  std::vector<std::pair<Bytes, StreamDelivery>> deliveries;
  for (const StreamSource& source : sources) {
    if (budget.is_spent()) break;
    const Key key = args.key(source.index);
    budget.begin_stream(key.bytes);
    const bool has_grown = arguments.claim_idle_ms && source.group->index_by_age(*source.stream);
    StreamDelivery delivery(cx, *source.stream, *source.group, arguments.consumer, arguments.limit,
                            budget);
    if (source.after != kStreamIdMax) {
      delivery.take_history(source.after);
    } else {
      if (arguments.claim_idle_ms) delivery.take_idle(*arguments.claim_idle_ms);
      delivery.take_new(arguments.acknowledged);
    }
    if (delivery.has_reply() || has_grown) delivery.commit(key);
    if (delivery.has_reply()) deliveries.emplace_back(key.bytes, std::move(delivery));
  }
  if (deliveries.empty()) return false;
  begin_streams(cx, deliveries.size());
  for (const auto& [name, delivery] : deliveries) {
    begin_stream(cx, name);
    delivery.reply();
  }
  return true;
}

// Returns an upper bound of the entries that XREADGROUP delivers. If that is high, it counts the
// new entries, since a group has mostly read nearly all of a long stream.
size_t deliveries_max(const ReadArguments& arguments, std::span<const StreamSource> sources) {
  constexpr size_t kUncountedMax = 1000;
  const size_t limit =
      std::min(arguments.limit == 0 ? SIZE_MAX : arguments.limit, arguments.max_count);
  size_t sum = 0;
  for (const StreamSource& source : sources) {
    size_t count = std::min(limit, source.stream->length());
    if (count > kUncountedMax) {
      const bool is_history = source.after != kStreamIdMax;
      count = is_history || arguments.claim_idle_ms ? source.group->pending().size() : 0;
      StreamValue::Reader reader(*source.stream, source.group->last_id, kStreamIdMax);
      for (StreamEntry entry; !is_history && count < limit && reader.next(&entry);) count++;
    }
    sum += std::min(count, limit);
  }
  return sum;
}

// False: they have nothing, and nothing is replied.
bool read_sources(Context& cx, Args args, const ReadArguments& arguments,
                  std::vector<StreamSource> sources) {
  if (arguments.of_group && !reserve_for_deliveries(cx, deliveries_max(arguments, sources)))
    return true;
  if (arguments.of_group) see_consumers(cx, args, sources, arguments.consumer);
  if (arguments.of_group && (arguments.claim_idle_ms || arguments.has_budget()))
    return deliver_sources(cx, args, arguments, sources);
  keep_readable(sources, arguments.limit);
  if (sources.empty()) return false;
  arguments.has_budget() ? reply_within_budget(cx, args, arguments, sources)
                         : reply_sources(cx, args, arguments, sources);
  return true;
}

// -- waiting

// Whether there is something to read after the id of this key. For XREADGROUP also whether there
// is an error to tell: its group may have gone, with or without the stream.
bool has_entries(Context& cx, Args args, size_t key) {
  const bool of_group = cx.spec.name == "xreadgroup";
  const Found found = cx.keys.peek(args.key(key));
  if (!found || found->type() != Type::kStream) return of_group;
  StreamValue& stream = *stream_of(found);
  if (of_group) {
    const ReadArguments arguments = *parse_read(cx, args);
    ConsumerGroup* const group = stream.find_group(arguments.group);
    if (group == nullptr || stream.has_entry_after(group->last_id)) return true;
    if (!arguments.claim_idle_ms) return false;
    group->index_by_age(stream);  // another value may have replaced the key meanwhile
    return has_idle_entry(stream, *group, *arguments.claim_idle_ms, cx.keys.now_ms());
  }
  const KeyRange keys = read_keys(args.argv());
  return stream.has_entry_after(*parse_stream_id(args[keys.first + keys.count + key], 0));
}

void take_entries(Context& cx, Args args, size_t key) {
  const std::optional<ReadArguments> arguments = parse_read(cx, args);
  const std::optional<StreamSource> source = find_source(cx, args, *arguments, key);
  if (source && !read_sources(cx, args, *arguments, {*source})) begin_streams(cx, 0);
}

// "$" means what it means now, not when something comes.
void wait_for_entries(Context& cx, Args args, const ReadArguments& arguments,
                      std::span<const StreamId> after) {
  static constexpr KeyTaker kReader{
      .type = Type::kStream, .has_some = has_entries, .take = take_entries};
  static constexpr KeyTaker kConsumer{
      .type = Type::kStream, .has_some = has_entries, .take = take_entries, .minds_absence = true};
  static constexpr KeyTaker kClaimer{.type = Type::kStream,
                                     .has_some = has_entries,
                                     .take = take_entries,
                                     .minds_absence = true,
                                     .is_polled = true};
  const int64_t until_ms = wait_until(*arguments.block_ms);
  if (arguments.of_group)
    return wait_for_keys(cx, args, arguments.claim_idle_ms ? kClaimer : kConsumer, until_ms);
  std::vector<Bytes> argv(args.argv().begin(), args.argv().end());
  std::vector<std::string> ids(after.size());
  for (size_t i = 0; i < after.size(); i++) {
    ids[i] = StreamIdText().of(after[i]);
    argv[arguments.streams_at + arguments.streams + i] = ids[i];
  }
  std::vector<Position> positions;
  wait_for_keys(cx, args.moved_to(argv, positions), kReader, until_ms);
}

void cmd_xread(Context& cx, Args args) {
  const std::optional<ReadArguments> arguments = parse_read(cx, args);
  if (!arguments) return;
  DEBUG_ASSERT(args.key_count() == arguments->streams);
  auto sources = find_sources(cx, args, *arguments);
  if (!sources) return;
  std::vector<StreamId> after;
  if (arguments->block_ms) {
    for (const StreamSource& source : *sources) after.push_back(source.after);
  }
  if (read_sources(cx, args, *arguments, std::move(*sources))) return;
  arguments->block_ms ? wait_for_entries(cx, args, *arguments, after) : cx.reply.null_array();
}

constexpr CommandSpec kStreamReadRows[] = {
    {.name = "xread",
     .run = cmd_xread,
     .arity = -4,
     .flags = kReadonly | kBlocking,
     .keys = {.first = 1, .last = -1, .step = 1, .keyword = "STREAMS", .find = read_keys},
     .key_flags = "RO access",
     .may_wait = may_wait,
     .since = "5.0.0",
     .complexity = "O(log N + M) for each stream, where M is the number of entries returned",
     .summary = "Returns the entries behind an id from each of several streams.",
     .syntax = "[COUNT count] [MAXCOUNT maxcount:integer@8.10.0] [MAXSIZE maxsize:integer@8.10.0] "
               "[BLOCK milliseconds] STREAMS streams{key... id...}"},
    {.name = "xreadgroup",
     .run = cmd_xread,
     .arity = -7,
     .flags = kWrite | kBlocking,
     .keys = {.first = 4, .last = -1, .step = 1, .keyword = "STREAMS", .find = read_keys},
     .key_flags = "RO access",
     .may_wait = may_wait,
     .since = "5.0.0",
     .complexity = "O(log N) for each stream and each of the entries returned",
     .summary = "Returns new or pending entries of several streams to a consumer of a group.",
     .syntax =
         "GROUP group-block{group consumer} [COUNT count] "
         "[MAXCOUNT maxcount:integer@8.10.0] [MAXSIZE maxsize:integer@8.10.0] [BLOCK milliseconds] "
         "[CLAIM min-idle-time:integer@8.4.0] [NOACK] STREAMS streams{key... id...}"},
};

}  // namespace

constinit const std::span<const CommandSpec> kStreamReadCommands =
    command_rows<kStreamReadRows, kStreamGroup>();

}  // namespace cobnut
