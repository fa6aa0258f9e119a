// Hashes: fields with a time to live, as Redis 7.4 (the HEXPIRE family) and 8.0 (HGETDEL, HGETEX,
// HSETEX) have them. The rules are in commands/member_expiry.
#include "base/text.h"
#include "command_api/arguments.h"
#include "command_api/changes/effects.h"
#include "commands/families.h"
#include "commands/hash/hash_support.h"
#include "commands/listpack_reply.h"
#include "commands/member_expiry/member_expiry_family.h"

namespace cobnut {
namespace {

static_assert(kMemberDeadlineMax <= kStoredDeadlineMax && kMemberNoDeadline == kNoDeadline);

class HashMembers final : public ExpiringMembers {
 public:
  HashMembers(Context& cx, const Key& key, Found found) : hash_(hash_edit(cx, key, found)) {}
  HashEdit& hash() { return hash_; }
  std::optional<int64_t> deadline_ms(Bytes field) const override {
    return hash_.deadline_ms(field);
  }
  bool set_deadline(Bytes field, int64_t deadline_ms) override {
    return hash_.set_deadline(field, deadline_ms);
  }
  void erase(Bytes field) override { ASSERT(hash_.expire(field)); }
  bool committed(std::initializer_list<Event> events) override { return hash_.committed(events); }

 private:
  HashEdit hash_;
};

// -- HEXPIRE, HPERSIST, HTTL and their kind

struct FieldsOfHashes {
  static constexpr Text kPrefix = "h";
  static constexpr Text kWhat = "fields of a hash";
  static constexpr Text kList = "FIELDS fields{numfields:integer field...}";
  static constexpr std::string_view kComplexity = "O(N) where N is the number of fields named";
  static constexpr Type kType = Type::kHash;
  static constexpr MemberEvents kEvents = {
      .expire = Event::kHexpire, .persist = Event::kHpersist, .erase = Event::kHdel};
  static constexpr const MemberListSyntax& kListSyntax = kFieldsSyntax;
  using Members = HashMembers;
};

// The fields that HGETDEL and HGETEX name.
void record_fields(Context& cx, Args args, const Key& key, Found found) {
  const HashMembers members(cx, key, found);
  record_members(cx, key, members, named_members(args, 1), member_commands<FieldsOfHashes>(), true);
}

// -- HGETDEL, HGETEX

bool reply_field(Context& cx, const HashEdit& hash, Bytes field) {
  const std::optional<HashText> value = hash.value(field);
  value ? listpack::reply_bulk(cx.reply, *value) : cx.reply.null();
  return value.has_value();
}

void cmd_hgetdel(Context& cx, Args args) {
  const Key key = args.key();
  const Found found = cx.keys.edit(key);
  if (!type_or_absent(cx, found, Type::kHash)) return;
  const auto fields = parse_members(cx, args.argv().subspan(2), kFieldsSyntax, kFieldsSyntax.count);
  if (!fields) return;
  HashEdit hash = hash_edit(cx, key, found);
  bool erased = false;
  cx.reply.array(fields->size());
  for (Bytes field : *fields) {
    if (reply_field(cx, hash, field)) erased |= hash.erase(field);
  }
  if (erased) ASSERT(hash.committed(Event::kHdel));
}

// The option that stands at argv[0], if it is one of EX, PX, EXAT and PXAT.
struct Expiration {
  bool given = false;
  int64_t deadline_ms = kNoDeadline;
};
// Nothing: the error is replied.
std::optional<Expiration> parse_expiration(Context& cx, std::span<const Bytes> argv) {
  ExpiryArgument argument;
  if (!expiry_option(argv[0], &argument)) return Expiration();
  if (argv.size() < 2) return nothing(cx, err::kMemberExpireMissing);
  const auto deadline_ms = parse_member_deadline(cx, argv[1], argument.scale, argument.relative);
  if (!deadline_ms) return std::nullopt;
  return Expiration{.given = true, .deadline_ms = *deadline_ms};
}

void cmd_hgetex(Context& cx, Args args) {
  const Key key = args.key();
  const Found found = cx.keys.edit(key);
  if (!type_or_absent(cx, found, Type::kHash)) return;
  const std::span<const Bytes> argv = args.argv().subspan(2);
  const size_t behind = args_after_members(argv, kFieldsSyntax, 1);
  const std::span<const Bytes> options = argv.last(behind > 0 ? behind : argv.size());
  const std::optional<Expiration> expiration = parse_expiration(cx, options);
  if (!expiration) return;
  const bool persist = equal_ignore_case(options[0], "persist");
  const size_t taken = expiration->given ? 2 : (persist ? 1 : 0);
  std::span<const Bytes> named = argv;  // FIELDS and what follows
  if (behind == 0) named = argv.subspan(taken);
  if (behind > 0 && behind == taken) named = argv.first(argv.size() - taken);
  const auto fields = parse_members(cx, named, kFieldsSyntax, kFieldsSyntax.count);
  if (!fields) return;
  HashMembers members(cx, key, found);
  HashEdit& hash = members.hash();
  const bool past = expiration->deadline_ms <= cx.keys.expiry_cutoff_ms();
  bool changed = false;
  cx.reply.array(fields->size());
  for (Bytes field : *fields) {
    if (!reply_field(cx, hash, field)) continue;
    if (expiration->given) {
      const MemberExpired done =
          expire_member(cx, members, field, expiration->deadline_ms, kNoCondition);
      changed |= done == MemberExpired::kSet || done == MemberExpired::kErased;
    } else if (persist && hash.deadline_ms(field) != kNoDeadline) {
      changed |= hash.set_deadline(field, kNoDeadline);
    }
  }
  if (!changed) return;
  // Even without memory for a timer, lookups skip the expired fields.
  static_cast<void>(hash.committed(persist ? Event::kHpersist
                                   : past  ? Event::kHdel
                                           : Event::kHexpire));
}

// -- HSETEX

struct SetexRequest {
  enum class Condition : uint8_t { kNone, kAllNew, kAllThere } condition = Condition::kNone;
  std::optional<bool> wants_key;  // XX or NX, as on Valkey 9.1
  bool keep_ttl = false;
  Expiration expiration;
  std::span<const Bytes> pairs;
};

// FIELDS numfields field value ...; false: the error is replied.
bool parse_setex_fields(Context& cx, std::span<const Bytes> argv, SetexRequest* request) {
  if (argv.size() < 4) {
    reply_wrong_arity(cx);
    return false;
  }
  const std::optional<int64_t> count =
      bounded_argument(cx, argv[1], err::kFieldCount, 1, INT32_MAX);
  if (!count) return false;
  request->pairs = argv.subspan(2);
  if (request->pairs.size() == 2 * static_cast<size_t>(*count)) return true;
  reply_wrong_arity(cx);
  return false;
}

// One option, and how many arguments it takes; 0: the error is replied.
size_t parse_setex_option(Context& cx, std::span<const Bytes> argv, SetexRequest* request) {
  using Condition = SetexRequest::Condition;
  ExpiryArgument argument;
  const bool keep_ttl = equal_ignore_case(argv[0], "keepttl");
  if (keep_ttl || expiry_option(argv[0], &argument)) {
    if (request->keep_ttl || request->expiration.given) {
      cx.reply.error(err::kFieldExpirations);
      return 0;
    }
    request->keep_ttl = keep_ttl;
    if (keep_ttl) return 1;
    const std::optional<Expiration> expiration = parse_expiration(cx, argv);
    if (!expiration) return 0;
    request->expiration = *expiration;
    return 2;
  }
  if (has_option(argv.first(1), {"nx", "xx"})) {
    const bool wants_key = equal_ignore_case(argv[0], "xx");
    if (request->wants_key.value_or(wants_key) != wants_key) {
      cx.reply.error(err::kSyntax);
      return 0;
    }
    request->wants_key = wants_key;
    return 1;
  }
  const bool all_new = equal_ignore_case(argv[0], "fnx");
  if (!all_new && !equal_ignore_case(argv[0], "fxx")) {
    cx.reply.error_format(err::kUnknownArgument, shown_size(argv[0]), argv[0].data());
    return 0;
  }
  if (request->condition != Condition::kNone) {
    cx.reply.error(err::kFieldConditions);
    return 0;
  }
  request->condition = all_new ? Condition::kAllNew : Condition::kAllThere;
  return 1;
}

std::optional<SetexRequest> parse_setex(Context& cx, std::span<const Bytes> argv) {
  SetexRequest request;
  while (!argv.empty()) {
    size_t taken = 0;
    if (request.pairs.empty() && equal_ignore_case(argv[0], "fields")) {
      taken = argv.size() - args_after_members(argv, kFieldsSyntax, 2);
      if (!parse_setex_fields(cx, argv.first(taken), &request)) return std::nullopt;
    } else {
      taken = parse_setex_option(cx, argv, &request);
      if (taken == 0) return std::nullopt;
    }
    argv = argv.subspan(taken);
  }
  if (!request.pairs.empty()) return request;
  reply_wrong_arity(cx);  // no FIELDS
  return std::nullopt;
}

bool setex_condition_met(const HashEdit& hash, const SetexRequest& request) {
  using Condition = SetexRequest::Condition;
  if (request.condition == Condition::kNone) return true;
  for (size_t i = 0; i < request.pairs.size(); i += 2) {
    const bool there = hash.deadline_ms(request.pairs[i]).has_value();
    if (there != (request.condition == Condition::kAllThere)) return false;
  }
  return true;
}

void cmd_hsetex(Context& cx, Args args) {
  const std::optional<SetexRequest> request = parse_setex(cx, args.argv().subspan(2));
  if (!request) return;
  const Key key = args.key();
  const Found found = cx.keys.edit(key);
  if (!type_or_absent(cx, found, Type::kHash)) return;
  const bool exists = static_cast<bool>(found);
  if (request->wants_key.value_or(exists) != exists) return cx.reply.integer(0);
  HashEdit hash = hash_edit(cx, key, found);
  if (!setex_condition_met(hash, *request)) return cx.reply.integer(0);
  const bool expires = request->expiration.given;
  const bool past = expires && request->expiration.deadline_ms <= cx.keys.expiry_cutoff_ms();
  // A deadline that is past: the fields are set, and then gone, each with its event.
  const int64_t deadline_ms = request->keep_ttl ? HashEdit::kKeepDeadline
                              : past            ? kNoDeadline
                                                : request->expiration.deadline_ms;
  for (size_t i = 0; i < request->pairs.size(); i += 2) {
    if (hash.set(request->pairs[i], request->pairs[i + 1], deadline_ms) !=
        HashEdit::Set::kNoMemory) {
      continue;
    }
    if (i == 0 || hash.committed(Event::kHset)) cx.reply.error(err::kOutOfMemory);
    return;
  }
  if (past) {
    for (size_t i = 0; i < request->pairs.size(); i += 2) hash.expire(request->pairs[i]);
  }
  const Event second = past ? Event::kHdel : Event::kHexpire;
  const bool done = expires ? hash_committed(cx, hash, {Event::kHset, second})
                            : hash_committed(cx, hash, {Event::kHset});
  if (done) cx.reply.integer(1);
}

KeyFlags hsetex_key_flags(const Args& args) {
  for (size_t i = 2; i < args.size() && !equal_ignore_case(args[i], "fields"); i++) {
    if (has_option(args.argv().subspan(i, 1), {"xx", "fxx"})) return KeyFlags::kIfExists;
    if (equal_ignore_case(args[i], "nx")) return KeyFlags::kIfAbsent;
  }
  return {};
}

// HSET of those that are there, then their deadlines.
void record_set_fields(Context& cx, Args args, const Key& key, Found found) {
  const std::span<const Bytes> pairs = named_members(args, 2);
  std::vector<Bytes> fields;
  for (size_t i = 0; i < pairs.size(); i += 2) fields.push_back(pairs[i]);
  record_hash_fields(cx, key, found, fields);
}

constexpr CommandSpec kHashGetexRows[] = {
    {.name = "hgetdel",
     .run = cmd_hgetdel,
     .arity = -5,
     .flags = kWrite | kFast,
     .key_flags = "RW access delete",
     .record = record_fields,
     .fields = {4, -1, 1},
     .since = "8.0.0",
     .complexity = "O(N) where N is the number of fields named",
     .summary = "Returns the values of fields of a hash and removes them.",
     .syntax = "key FIELDS fields{numfields:integer field...}"},
    {.name = "hgetex",
     .run = cmd_hgetex,
     .arity = -5,
     .flags = kWrite | kFast | kGivesMemberTtl,
     .key_flags = "RW access update",
     .record = record_fields,
     .since = "8.0.0",
     .complexity = "O(N) where N is the number of fields named",
     .summary = "Returns the values of fields of a hash and sets their time to live.",
     .syntax =
         "key [expiration{EX seconds:integer | PX milliseconds:integer | EXAT unix-time-seconds | "
         "PXAT unix-time-milliseconds | PERSIST}] FIELDS fields{numfields:integer field...}"},
    {.name = "hsetex",
     .run = cmd_hsetex,
     .arity = -6,
     .flags = kWrite | kDenyOom | kFast | kGivesMemberTtl,
     .key_flags = "RW update",
     .key_flags_of = hsetex_key_flags,
     .record = record_set_fields,
     .since = "8.0.0",
     .complexity = "O(N) where N is the number of fields named",
     .summary = "Sets fields of a hash together with their time to live.",
     .syntax =
         "key [key-condition{NX | XX}] [condition{FNX | FXX}] [expiration{EX seconds:integer | PX "
         "milliseconds:integer | EXAT unix-time-seconds | PXAT unix-time-milliseconds | "
         "KEEPTTL}] FIELDS fields{numfields:integer data{field value}...}"},
};

}  // namespace

void record_hash_fields(Context& cx, const Key& key, Found found, std::span<const Bytes> fields) {
  const HashMembers members(cx, key, found);
  const HashView hash(*found.entry, cx.keys.expiry_cutoff_ms());
  std::vector<std::string> argv = {"HSET", std::string(key.bytes)};
  for (const Bytes field : fields) {
    const std::optional<HashText> value = hash.value(field);
    if (!value) continue;
    char digits[kIntTextMax];
    argv.emplace_back(field);
    argv.emplace_back(value->text(digits));
  }
  if (argv.size() > 2)
    cx.keys.effects()->write(cx.keys, key, std::vector<Bytes>(argv.begin(), argv.end()));
  record_members(cx, key, members, fields, member_commands<FieldsOfHashes>(), false);
}

constinit const std::span<const CommandSpec> kHashExpiryCommands =
    command_rows<kMemberExpiryTable<FieldsOfHashes>, kHashGroup>();
constinit const std::span<const CommandSpec> kHashGetexCommands =
    command_rows<kHashGetexRows, kHashGroup>();

}  // namespace cobnut
