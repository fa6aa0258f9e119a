// Streams: adding entries, reading ranges of them, and removing them.
#include <algorithm>
#include <iterator>

#include "base/text.h"
#include "command_api/arguments.h"
#include "command_api/changes/effects.h"
#include "commands/families.h"
#include "commands/stream/stream_parts.h"
#include "commands/stream/stream_producers.h"
#include "server_state/server.h"

namespace cobnut {
namespace {

StreamLimits limits_of(Context& cx) {
  const auto& options = cx.server.options.current();
  return {.block_bytes = options.stream_node_max_bytes,
          .block_entries = options.stream_node_max_entries};
}

// -- the options that XADD and XTRIM share

struct TrimArguments {
  StreamTrim trim;
  bool limit_given = false;
  bool references_given = false;
};

// MAXLEN or MINID at argv[*i], [~ | =], threshold; *i moves to the threshold. False: an error is
// replied.
bool parse_threshold(Context& cx, std::span<const Bytes> argv, size_t* i, StreamTrim* trim) {
  if (trim->by != StreamTrim::By::kNothing) return failed(cx, err::kTrimTwice);
  const bool by_length = equal_ignore_case(argv[*i], "maxlen");
  ++*i;
  if (*i + 1 < argv.size() && (argv[*i] == "~" || argv[*i] == "=")) {
    trim->whole_blocks = argv[*i] == "~";
    ++*i;
  }
  if (by_length) {
    const std::optional<int64_t> length = integer_argument(cx, argv[*i]);
    if (!length) return false;
    if (*length < 0) return failed(cx, err::kTrimLength);
    trim->length = static_cast<uint64_t>(*length);
    trim->by = StreamTrim::By::kLength;
    return true;
  }
  const std::optional<StreamId> id = stream_id_argument(cx, argv[*i]);
  if (!id) return false;
  trim->id = *id;
  trim->by = StreamTrim::By::kId;
  return true;
}

// Looks at one option of both. nullopt: none of them. False in it: an error is replied.
std::optional<bool> parse_trim_option(Context& cx, std::span<const Bytes> argv, size_t* i,
                                      TrimArguments* arguments) {
  const Bytes arg = argv[*i];
  if (const std::optional<StreamReferences> references = stream_references(arg)) {
    if (arguments->references_given) return failed(cx, err::kSyntax);
    arguments->trim.references = *references;
    arguments->references_given = true;
    return true;
  }
  if (*i + 1 == argv.size()) return std::nullopt;
  if (equal_ignore_case(arg, "maxlen") || equal_ignore_case(arg, "minid"))
    return parse_threshold(cx, argv, i, &arguments->trim);
  if (!equal_ignore_case(arg, "limit")) return std::nullopt;
  const std::optional<int64_t> limit = integer_argument(cx, argv[++*i]);
  if (!limit) return false;
  if (*limit < 0) return failed(cx, err::kTrimLimit);
  arguments->trim.limit = *limit;
  arguments->limit_given = true;
  return true;
}

// Whether they fit together; an error is replied if not.
bool finish_trim(Context& cx, TrimArguments* arguments, bool required) {
  StreamTrim& trim = arguments->trim;
  if (trim.by == StreamTrim::By::kNothing) {
    if (trim.limit != 0) return failed(cx, err::kTrimLimitAlone);
    if (required) return failed(cx, err::kTrimNothing);
  }
  if (arguments->limit_given) {
    // A master sends "=" in place of "~", and leaves the limit, which it has kept to.
    if (!trim.whole_blocks && !cx.client.replays) return failed(cx, err::kTrimLimitExact);
    if (!trim.whole_blocks) trim.limit = 0;
  } else if (trim.whole_blocks) {  // so that one command does not take long: 100 blocks
    constexpr int64_t kLimitMax = 1'000'000;
    constexpr int64_t kLimitWithoutBlockEntries = 10'000;
    const int64_t entries = limits_of(cx).block_entries;
    trim.limit = entries > 0 ? std::min(entries, kLimitMax / 100) * 100 : kLimitWithoutBlockEntries;
  }
  return true;
}

// -- XADD

struct AddArguments : TrimArguments {
  StreamId id;
  bool id_given = false;
  bool auto_seq = false;
  bool create = true;
  size_t pairs_at = 0;                 // index of the argument at which the field-value pairs begin
  std::optional<MessageName> message;  // IDMPAUTO leaves its iid empty
};

// The same as parse_trim_option(), for IDMP and IDMPAUTO.
std::optional<bool> parse_idmp(Context& cx, std::span<const Bytes> argv, size_t* i,
                               AddArguments* arguments) {
  const bool is_auto = equal_ignore_case(argv[*i], "idmpauto") && *i + 1 < argv.size();
  if (!is_auto && !(equal_ignore_case(argv[*i], "idmp") && *i + 2 < argv.size()))
    return std::nullopt;
  if (arguments->message) return failed(cx, err::kIdmpTwice);
  MessageName& message = arguments->message.emplace();
  message.producer = argv[++*i];
  if (message.producer.empty())
    return failed(cx, is_auto ? err::kIdmpAutoNoProducer : err::kIdmpNoProducer);
  if (is_auto) return true;
  message.iid = argv[++*i];
  return !message.iid.empty() || failed(cx, err::kIdmpNoIid);
}

std::optional<AddArguments> parse_add(Context& cx, Args args) {
  AddArguments arguments;
  const std::span<const Bytes> argv = args.argv();
  size_t i = 2;
  for (; i < argv.size() && argv[i] != "*"; i++) {
    std::optional<bool> parsed = parse_trim_option(cx, argv, &i, &arguments);
    if (!parsed) parsed = parse_idmp(cx, argv, &i, &arguments);
    if (parsed) {
      if (!*parsed) return std::nullopt;
      continue;
    }
    if (equal_ignore_case(argv[i], "nomkstream")) {
      arguments.create = false;
      continue;
    }
    const std::optional<StreamId> id = parse_stream_id(argv[i], 0, &arguments.auto_seq);
    if (!id) return nothing(cx, err::kStreamId);
    if (arguments.message && !cx.client.replays) return nothing(cx, err::kIdmpOwnId);
    arguments.id = *id;
    arguments.id_given = true;
    break;
  }
  if (!finish_trim(cx, &arguments, false)) return std::nullopt;
  arguments.pairs_at = i + 1;
  if (argv.size() < i + 3 || (argv.size() - i - 1) % 2 == 1) {
    reply_wrong_arity(cx);
    return std::nullopt;
  }
  if (arguments.id_given && !arguments.auto_seq && arguments.id.zero())
    return nothing(cx, err::kStreamIdZero);
  return arguments;
}

// The id of a new entry; not above `last` when none can be.
StreamId next_id(Context& cx, const AddArguments& arguments, StreamId last) {
  if (arguments.id_given && !arguments.auto_seq) return arguments.id;
  const uint64_t ms =
      arguments.id_given ? arguments.id.ms : static_cast<uint64_t>(cx.keys.now_ms());
  if (ms > last.ms) return {ms, 0};
  if (!arguments.id_given) return last.next();
  if (ms < last.ms || last.seq == UINT64_MAX) return {ms, 0};
  return {ms, last.seq + 1};
}

// What is left begins with its first entry. That is not so if entries with references stayed, or
// their references went, too (ACKED, DELREF): then the whole value is written, as their rows say.
void record_trimmed(Context& cx, const Key& key, const StreamValue& stream) {
  if (cx.keys.effects() == nullptr) return;
  const bool empty = stream.length() == 0;
  const std::string first = stream_id_text(stream.first_id());
  cx.keys.effects()->write(
      cx.keys, key,
      {"XTRIM", key.bytes, empty ? "MAXLEN" : "MINID", empty ? Bytes("0") : Bytes(first)});
}

// XADD with the id that the entry has got.
void record_added(Context& cx, Args args, const AddArguments& arguments, StreamId id) {
  const Key key = args.key();
  const std::string text = stream_id_text(id);
  std::vector<Bytes> argv = {"XADD", key.bytes, text};
  const std::span<const Bytes> pairs = args.argv().subspan(arguments.pairs_at);
  argv.insert(argv.end(), pairs.begin(), pairs.end());
  cx.keys.effects()->write(cx.keys, key, argv);
}

// `stream`: nullptr if it has to be made.
void add_entry(Context& cx, Args args, const AddArguments& arguments, StreamValue* stream) {
  const Key key = args.key();
  const StreamId last = stream != nullptr ? stream->last_id() : StreamId{};
  if (last == kStreamIdMax) return cx.reply.error(err::kStreamIdsExhausted);
  const StreamId id = next_id(cx, arguments, last);
  if (id <= last) return cx.reply.error(err::kStreamIdNotAbove);
  const bool made = stream == nullptr;
  CollectionHeap& heap = cx.keys.at(key).heap();
  if (made) stream = new StreamValue(heap);
  if (!stream->append(id, args.argv().subspan(arguments.pairs_at), limits_of(cx))) {
    if (made) heap.discard(stream);
    return cx.reply.error(err::kStreamElementsTooLarge);
  }
  std::optional<NewMessage> message;
  if (arguments.message) message.emplace(cx, *stream, *arguments.message, id);
  const bool trimmed = stream->trim(arguments.trim) > 0;
  if (made) {
    if (!put_stream(cx, key, stream, Event::kXadd)) return;
  } else {
    stream_changed(cx, key, Event::kXadd);
  }
  if (trimmed) cx.keys.at(key).announce(cx.keys.db(), key, Event::kXtrim);
  const bool records = cx.keys.effects() != nullptr &&
                       (!trimmed || arguments.trim.references == StreamReferences::kKeep);
  if (records) record_added(cx, args, arguments, id);
  if (message) message->committed(key, records);
  if (records && trimmed) record_trimmed(cx, key, *stream);
  reply_stream_id(cx, id);
}

// A master of Redis has decided already: it sends a new message with its id, and a duplicate with
// "*". The count of duplicates is a statistic of this server, so it gets no record.
void add_idempotent(Context& cx, Args args, AddArguments arguments, StreamValue* stream) {
  std::string hash;
  if (arguments.message->iid.empty()) {
    hash = iid_of_content(args.argv().subspan(arguments.pairs_at));
    arguments.message->iid = hash;
  }
  if (arguments.id_given) return add_entry(cx, args, arguments, stream);
  if (const auto known =
          stream != nullptr ? find_message(cx, *stream, *arguments.message) : std::nullopt) {
    stream->producers()->duplicates++;
    return reply_stream_id(cx, *known);
  }
  cx.client.replays ? cx.reply.null() : add_entry(cx, args, arguments, stream);
}

void cmd_xadd(Context& cx, Args args) {
  const std::optional<AddArguments> arguments = parse_add(cx, args);
  if (!arguments) return;
  StreamValue* stream = nullptr;
  if (!edit_stream(cx, args.key(), &stream)) return;
  if (stream == nullptr && !arguments->create) return cx.reply.null();
  arguments->message ? add_idempotent(cx, args, *arguments, stream)
                     : add_entry(cx, args, *arguments, stream);
}

void cmd_xtrim(Context& cx, Args args) {
  TrimArguments arguments;
  const std::span<const Bytes> argv = args.argv();
  for (size_t i = 2; i < argv.size(); i++) {
    const std::optional<bool> parsed = parse_trim_option(cx, argv, &i, &arguments);
    if (!parsed) return cx.reply.error(err::kSyntax);
    if (!*parsed) return;
  }
  if (!finish_trim(cx, &arguments, true)) return;
  StreamValue* stream = nullptr;
  if (!edit_stream(cx, args.key(), &stream)) return;
  if (stream == nullptr) return cx.reply.integer(0);
  const uint64_t removed = stream->trim(arguments.trim);
  if (removed > 0) {
    stream_changed(cx, args.key(), Event::kXtrim);
    if (arguments.trim.references == StreamReferences::kKeep)
      record_trimmed(cx, args.key(), *stream);
  }
  cx.reply.integer(static_cast<int64_t>(removed));
}

// -- reading

void cmd_xlen(Context& cx, Args args) {
  StreamValue* stream = nullptr;
  if (!find_stream(cx, args.key(), &stream)) return;
  cx.reply.integer(stream != nullptr ? static_cast<int64_t>(stream->length()) : 0);
}

void range(Context& cx, Args args, Bytes first_arg, Bytes last_arg, bool backward) {
  const std::optional<StreamId> first = interval_start(cx, first_arg);
  if (!first) return;
  const std::optional<StreamId> last = interval_end(cx, last_arg);
  if (!last) return;
  std::optional<int64_t> limit;
  for (size_t i = 4; i < args.size(); i += 2) {
    if (!equal_ignore_case(args[i], "count") || i + 1 == args.size())
      return cx.reply.error(err::kSyntax);
    limit = integer_argument(cx, args[i + 1]);
    if (!limit) return;
  }
  StreamValue* stream = nullptr;
  if (!find_stream(cx, args.key(), &stream)) return;
  if (stream == nullptr) return cx.reply.array(0);
  if (limit && *limit <= 0) return cx.reply.null_array();
  reply_stream_range(cx, *stream, *first, *last, static_cast<size_t>(limit.value_or(0)), backward);
}

void cmd_xrange(Context& cx, Args args) { range(cx, args, args[2], args[3], false); }
void cmd_xrevrange(Context& cx, Args args) { range(cx, args, args[3], args[2], true); }

// -- removing

void cmd_xdel(Context& cx, Args args) {
  StreamValue* stream = nullptr;
  if (!edit_stream(cx, args.key(), &stream)) return;
  if (stream == nullptr) return cx.reply.integer(0);
  const auto ids = stream_id_arguments(cx, args.argv().subspan(2));
  if (!ids) return;
  const auto removed = std::ranges::count_if(*ids, [&](StreamId id) { return stream->remove(id); });
  if (removed > 0) stream_changed(cx, args.key(), Event::kXdel);
  cx.reply.integer(removed);
}

// Redis 8.2: what became of each entry.
enum DeleteResult : int64_t { kNoSuchEntry = -1, kEntryDeleted = 1, kEntryReferenced = 2 };

void cmd_xdelex(Context& cx, Args args) {
  StreamValue* stream = nullptr;
  if (!edit_stream(cx, args.key(), &stream)) return;
  const auto arguments = delete_arguments(cx, args.argv().subspan(2));
  if (!arguments) return;
  bool deleted = false, dropped = false;
  cx.reply.array(arguments->ids.size());
  for (const StreamId id : arguments->ids) {
    if (stream == nullptr) {
      cx.reply.integer(kNoSuchEntry);
    } else if (arguments->references == StreamReferences::kAcknowledged && stream->referenced(id)) {
      cx.reply.integer(kEntryReferenced);
    } else {
      if (arguments->references == StreamReferences::kDelete)
        dropped |= stream->drop_references(id);
      const bool removed = stream->remove(id);
      deleted |= removed;
      cx.reply.integer(removed ? kEntryDeleted : kNoSuchEntry);
    }
  }
  if (deleted || dropped) stream_changed(cx, args.key(), deleted ? Event::kXdel : Event::kNone);
}

void cmd_xackdel(Context& cx, Args args) {
  StreamValue* stream = nullptr;
  if (!edit_stream(cx, args.key(), &stream)) return;
  const auto arguments = delete_arguments(cx, args.argv().subspan(3));
  if (!arguments) return;
  ConsumerGroup* group = stream != nullptr ? stream->find_group(args[2]) : nullptr;
  bool deleted = false, acknowledged = false;
  cx.reply.array(arguments->ids.size());
  for (const StreamId id : arguments->ids) {
    if (group == nullptr || !group->acknowledge(*stream, id)) {
      // What is no longer in the stream can be of no use to other groups either.
      if (group != nullptr && arguments->references == StreamReferences::kDelete &&
          !stream->contains(id))
        acknowledged |= stream->drop_references(id);
      cx.reply.integer(kNoSuchEntry);
      continue;
    }
    acknowledged = true;
    if (arguments->references == StreamReferences::kAcknowledged && stream->referenced(id)) {
      cx.reply.integer(kEntryReferenced);
      continue;
    }
    if (arguments->references == StreamReferences::kDelete) stream->drop_references(id);
    deleted |= stream->remove(id);
    cx.reply.integer(kEntryDeleted);
  }
  if (acknowledged) stream_changed(cx, args.key(), deleted ? Event::kXdel : Event::kNone);
}

// Records what XDELEX or XACKDEL removed: entries, and references of groups to them.
void record_deleted(Context& cx, Args args, const Key& key, Found found) {
  const bool acknowledges = cx.spec.name == "xackdel";
  const auto arguments = delete_arguments(cx, args.argv().subspan(acknowledges ? 3 : 2));
  const StreamValue& stream = *stream_of(found);
  std::vector<StreamId> ids;
  std::ranges::copy_if(arguments->ids, std::back_inserter(ids),
                       [&](StreamId id) { return !stream.contains(id); });
  record_ids(cx, key, {"XDEL", key.bytes}, ids);
  for (auto at = stream.groups().first(); at; at.next()) {
    const ConsumerGroup& group = **at;
    if (arguments->references != StreamReferences::kDelete &&
        !(acknowledges && group.name() == args[2]))
      continue;
    ids.clear();
    std::ranges::copy_if(arguments->ids, std::back_inserter(ids),
                         [&](StreamId id) { return !group.find_pending(id); });
    record_ids(cx, key, {"XACK", key.bytes, group.name()}, ids);
  }
}

// -- XSETID

struct SetIdArguments {
  std::optional<int64_t> entries_added;
  StreamId max_deleted;
};

std::optional<SetIdArguments> parse_set_id(Context& cx, Args args, StreamId id) {
  SetIdArguments arguments;
  for (size_t i = 3; i < args.size(); i += 2) {
    if (i + 1 == args.size()) return nothing(cx, err::kSyntax);
    if (equal_ignore_case(args[i], "entriesadded")) {
      arguments.entries_added = integer_argument(cx, args[i + 1]);
      if (!arguments.entries_added) return std::nullopt;
      if (*arguments.entries_added < 0) return nothing(cx, err::kEntriesAdded);
    } else if (equal_ignore_case(args[i], "maxdeletedid")) {
      const std::optional<StreamId> deleted = stream_id_argument(cx, args[i + 1]);
      if (!deleted) return std::nullopt;
      if (id < *deleted) return nothing(cx, err::kSetIdBelowDeleted);
      arguments.max_deleted = *deleted;
    } else {
      return nothing(cx, err::kSyntax);
    }
  }
  return arguments;
}

void cmd_xsetid(Context& cx, Args args) {
  const std::optional<StreamId> id = stream_id_argument(cx, args[2]);
  if (!id) return;
  const std::optional<SetIdArguments> arguments = parse_set_id(cx, args, *id);
  if (!arguments) return;
  StreamValue* stream = nullptr;
  if (!edit_stream(cx, args.key(), &stream)) return;
  if (stream == nullptr) return cx.reply.error(err::kNoSuchKey);
  if (*id < stream->max_deleted_id())
    return cx.reply.error(
        "ERR The ID specified in XSETID is smaller than current max_deleted_entry_id");
  if (stream->length() > 0) {
    if (*id < stream->last_entry_id()) return cx.reply.error(err::kSetIdBelowTop);
    if (arguments->entries_added &&
        stream->length() > static_cast<uint64_t>(*arguments->entries_added))
      return cx.reply.error(err::kEntriesAddedBelowLength);
  }
  stream->set_last_id(*id);
  if (arguments->entries_added)
    stream->set_entries_added(static_cast<uint64_t>(*arguments->entries_added));
  if (!arguments->max_deleted.zero()) stream->set_max_deleted_id(arguments->max_deleted);
  stream_changed(cx, args.key(), Event::kXsetid);
  cx.reply.ok();
}

constexpr CommandSpec kStreamRows[] = {
    {.name = "xackdel",
     .run = cmd_xackdel,
     .arity = -6,
     .flags = kWrite | kFast,
     .key_flags = "RW update delete",
     .record = record_deleted,
     .since = "8.2.0",
     .complexity = "O(log N) for each entry, with the consumer groups for DELREF and ACKED",
     .summary = "Acknowledges entries for a consumer group and deletes them from the stream.",
     .syntax = "key group [condition{KEEPREF | DELREF | ACKED}] IDS ids{numids:integer id...}"},
    {.name = "xadd",
     .run = cmd_xadd,
     .arity = -5,
     .flags = kWrite | kDenyOom | kFast,
     .key_flags = "RW update",
     .key_flags_of = [](const Args& args) { return if_exists_with("nomkstream", args); },
     .record = record_value,
     .since = "5.0.0",
     .complexity = "O(1), and O(N) where N is the number of entries that are trimmed",
     .summary = "Appends an entry to a stream, which is created if it does not exist.",
     .syntax = "key [NOMKSTREAM@6.2.0] [condition@8.2.0{KEEPREF | DELREF | ACKED}] "
               "[idmp@8.6.0{IDMPAUTO pid | IDMP idmp{pid iid}}] "
               "[trim{strategy{MAXLEN | MINID@6.2.0} [operator{equal== | "
               "approximately=~}] threshold [LIMIT count@6.2.0]}] id_or_auto{auto_id=* | id} "
               "field_value{field value}...",
     .tips = "nondeterministic_output",
     .history = "6.2.0 NOMKSTREAM, MINID and LIMIT.\n7.0.0 Ids of the form <ms>-*.\n8.2.0 KEEPREF, "
                "DELREF and ACKED.\n8.6.0 IDMP and IDMPAUTO.\n"},
    {.name = "xdel",
     .run = cmd_xdel,
     .arity = -3,
     .flags = kWrite | kFast,
     .key_flags = "RW delete",
     .since = "5.0.0",
     .complexity = "O(log N) for each entry",
     .summary = "Deletes entries of a stream and tells how many were there.",
     .syntax = "key id..."},
    {.name = "xdelex",
     .run = cmd_xdelex,
     .arity = -5,
     .flags = kWrite | kFast,
     .key_flags = "RW update delete",
     .record = record_deleted,
     .since = "8.2.0",
     .complexity = "O(log N) for each entry, with the consumer groups for DELREF and ACKED",
     .summary = "Deletes entries of a stream, with a say on what consumer groups hold of them.",
     .syntax = "key [condition{KEEPREF | DELREF | ACKED}] IDS ids{numids:integer id...}"},
    {.name = "xlen",
     .run = cmd_xlen,
     .arity = 2,
     .flags = kReadonly | kFast,
     .key_flags = "RO",
     .since = "5.0.0",
     .complexity = "O(1)",
     .summary = "Returns the number of entries of a stream.",
     .syntax = "key"},
    {.name = "xrange",
     .run = cmd_xrange,
     .arity = -4,
     .flags = kReadonly,
     .key_flags = "RO access",
     .since = "5.0.0",
     .complexity = "O(log N + M) where M is the number of entries returned",
     .summary = "Returns the entries of a stream between two ids.",
     .syntax = "key start end [COUNT count]",
     .history = "6.2.0 Ends that do not belong to the range.\n"},
    {.name = "xrevrange",
     .run = cmd_xrevrange,
     .arity = -4,
     .flags = kReadonly,
     .key_flags = "RO access",
     .since = "5.0.0",
     .complexity = "O(log N + M) where M is the number of entries returned",
     .summary = "Returns the entries of a stream between two ids, the last one first.",
     .syntax = "key end start [COUNT count]",
     .history = "6.2.0 Ends that do not belong to the range.\n"},
    {.name = "xsetid",
     .run = cmd_xsetid,
     .arity = -3,
     .flags = kWrite | kDenyOom | kFast,
     .key_flags = {"RW update", KeyFlags::kIfExists},
     .since = "5.0.0",
     .complexity = "O(1)",
     .summary = "Sets the last id of a stream, as replication does.",
     .syntax = "key last-id [ENTRIESADDED entries-added:integer@7.0.0] [MAXDELETEDID "
               "max-deleted-id@7.0.0]",
     .history = "7.0.0 ENTRIESADDED and MAXDELETEDID.\n"},
    {.name = "xtrim",
     .run = cmd_xtrim,
     .arity = -4,
     .flags = kWrite,
     .key_flags = "RW delete",
     .record = record_value,
     .since = "5.0.0",
     .complexity = "O(N) where N is the number of entries that go; whole blocks go at once",
     .summary = "Deletes the oldest entries of a stream, down to a length or an id.",
     .syntax = "key trim{strategy{MAXLEN | MINID@6.2.0} [operator{equal== | approximately=~}] "
               "threshold [LIMIT count@6.2.0] [condition@8.2.0{KEEPREF | DELREF | ACKED}]}",
     .tips = "nondeterministic_output",
     .history = "6.2.0 MINID and LIMIT.\n8.2.0 KEEPREF, DELREF and ACKED.\n"},
};

}  // namespace

constinit const std::span<const CommandSpec> kStreamCommands =
    command_rows<kStreamRows, kStreamGroup>();

}  // namespace cobnut
