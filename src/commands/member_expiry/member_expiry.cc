#include "commands/member_expiry/member_expiry.h"

#include <map>
#include <string>
#include <vector>

#include "base/numbers.h"
#include "base/text.h"
#include "command_api/arguments.h"
#include "command_api/changes/effects.h"

namespace cobnut {
namespace {

constexpr int64_t kNoSuchMember = -2;
constexpr int64_t kNoTtl = -1;

void reply_same(Context& cx, size_t count, int64_t answer) {
  cx.reply.array(count);
  for (size_t i = 0; i < count; i++) cx.reply.integer(answer);
}

ExpireCondition condition_of(Bytes keyword) {
  constexpr std::pair<Bytes, ExpireCondition> kConditions[] = {
      {"nx", kOnlyWithout}, {"xx", kOnlyWith}, {"gt", kOnlyLater}, {"lt", kOnlyEarlier}};
  for (const auto& [name, condition] : kConditions) {
    if (equal_ignore_case(keyword, name)) return condition;
  }
  return kNoCondition;
}

// No deadline counts as an infinite one.
bool is_met(ExpireCondition condition, int64_t current_ms, int64_t deadline_ms) {
  const bool has_deadline = current_ms != kMemberNoDeadline;
  switch (condition) {
    case kNoCondition:
      return true;
    case kOnlyWithout:
      return !has_deadline;
    case kOnlyWith:
      return has_deadline;
    case kOnlyLater:
      return has_deadline && deadline_ms > current_ms;
    case kOnlyEarlier:
      return deadline_ms < current_ms;
  }
  return false;
}

}  // namespace

constinit const MemberListSyntax kFieldsSyntax = {
    .keyword = "fields",
    .missing = "ERR Mandatory argument FIELDS is missing or not at the right position",
    .count_not_positive = "ERR Parameter `numFields` should be greater than 0",
    .count = "ERR Number of fields must be a positive integer",
    .count_mismatch = "ERR The `numfields` parameter must match the number of arguments"};

constinit const MemberListSyntax kMembersSyntax = {
    .keyword = "members",
    .missing = "ERR Mandatory argument MEMBERS is missing or not at the right position",
    .count_not_positive = "ERR Parameter `numMembers` should be greater than 0",
    .count = "ERR Number of members must be a positive integer",
    .count_mismatch = "ERR The `nummembers` parameter must match the number of arguments"};

std::optional<int64_t> parse_member_deadline(Context& cx, Bytes text, int64_t scale,
                                             bool relative) {
  const std::optional<int64_t> time = integer_argument(cx, text);
  if (!time) return std::nullopt;
  if (*time < 0) return nothing(cx, err::kMemberExpireNegative);
  const int64_t base_ms = relative ? cx.keys.now_ms() : 0;
  if (*time > kMemberDeadlineMax / scale || *time * scale > kMemberDeadlineMax - base_ms) {
    reply_invalid_expire_time(cx);
    return std::nullopt;
  }
  return *time * scale + base_ms;
}

std::optional<std::span<const Bytes>> parse_members(Context& cx, std::span<const Bytes> argv,
                                                    const MemberListSyntax& texts,
                                                    Bytes count_error) {
  if (argv.size() < 2 || !equal_ignore_case(argv[0], texts.keyword))
    return nothing(cx, texts.missing);
  const std::optional<int64_t> count = bounded_argument(cx, argv[1], count_error, 1);
  if (!count) return std::nullopt;
  const std::span<const Bytes> members = argv.subspan(2);
  if (static_cast<size_t>(*count) != members.size()) return nothing(cx, texts.count_mismatch);
  return members;
}

size_t args_after_members(std::span<const Bytes> argv, const MemberListSyntax& texts, size_t each) {
  if (argv.size() < 2 || !equal_ignore_case(argv[0], texts.keyword)) return 0;
  const std::optional<int64_t> count = parse_int(argv[1]);
  const size_t rest = argv.size() - 2;
  if (!count || *count < 1 || static_cast<uint64_t>(*count) > rest / each) return 0;
  return rest - static_cast<size_t>(*count) * each;
}

std::optional<MemberExpireRequest> parse_member_expire(Context& cx, Args args, int64_t scale,
                                                       bool relative,
                                                       const MemberListSyntax& texts) {
  const std::optional<int64_t> deadline_ms = parse_member_deadline(cx, args[2], scale, relative);
  if (!deadline_ms) return std::nullopt;
  MemberExpireRequest request{.deadline_ms = *deadline_ms, .condition = condition_of(args[3])};
  std::span<const Bytes> argv = args.argv().subspan(request.condition == kNoCondition ? 3 : 4);
  if (request.condition == kNoCondition && args_after_members(argv, texts, 1) == 1) {
    request.condition = condition_of(argv.back());
    if (request.condition != kNoCondition) argv = argv.first(argv.size() - 1);
  }
  const auto members = parse_members(cx, argv, texts, texts.count_not_positive);
  if (!members) return std::nullopt;
  request.members = *members;
  return request;
}

MemberExpired expire_member(Context& cx, ExpiringMembers& members, Bytes member,
                            int64_t deadline_ms, ExpireCondition condition) {
  const std::optional<int64_t> current_ms = members.deadline_ms(member);
  if (!current_ms) return MemberExpired::kNoMember;
  if (!is_met(condition, *current_ms, deadline_ms)) return MemberExpired::kNotMet;
  if (deadline_ms <= cx.keys.expiry_cutoff_ms()) {
    members.erase(member);
    return MemberExpired::kErased;
  }
  return members.set_deadline(member, deadline_ms) ? MemberExpired::kSet : MemberExpired::kNoMemory;
}

void reply_member_expire(Context& cx, const MemberExpireRequest& request, ExpiringMembers* members,
                         const MemberEvents& events) {
  if (members == nullptr) return reply_same(cx, request.members.size(), kNoSuchMember);
  bool set = false;
  bool erased = false;
  cx.reply.array(request.members.size());
  for (Bytes member : request.members) {
    const MemberExpired done =
        expire_member(cx, *members, member, request.deadline_ms, request.condition);
    set |= done == MemberExpired::kSet;
    erased |= done == MemberExpired::kErased;
    if (done == MemberExpired::kNoMemory) {
      cx.reply.error(err::kOutOfMemory);
    } else {
      cx.reply.integer(static_cast<int64_t>(done));
    }
  }
  // The one deadline is past or it is not: never both.
  if (set || erased) {
    // Even without memory for a timer, lookups skip the expired members.
    static_cast<void>(members->committed({set ? events.expire : events.erase}));
  }
}

void reply_member_persist(Context& cx, std::span<const Bytes> names, ExpiringMembers* members,
                          const MemberEvents& events) {
  if (members == nullptr) return reply_same(cx, names.size(), kNoSuchMember);
  bool changed = false;
  cx.reply.array(names.size());
  for (Bytes name : names) {
    const std::optional<int64_t> current_ms = members->deadline_ms(name);
    if (!current_ms) {
      cx.reply.integer(kNoSuchMember);
    } else if (*current_ms == kMemberNoDeadline) {
      cx.reply.integer(kNoTtl);
    } else {
      ASSERT(members->set_deadline(name, kMemberNoDeadline));
      changed = true;
      cx.reply.integer(1);
    }
  }
  if (changed) ASSERT(members->committed({events.persist}));
}

void reply_member_ttl(Context& cx, std::span<const Bytes> names, const ExpiringMembers* members,
                      MemberTtlForm form) {
  if (members == nullptr) return reply_same(cx, names.size(), kNoSuchMember);
  cx.reply.array(names.size());
  for (Bytes name : names) {
    const std::optional<int64_t> deadline_ms = members->deadline_ms(name);
    if (!deadline_ms) {
      cx.reply.integer(kNoSuchMember);
    } else if (*deadline_ms == kMemberNoDeadline) {
      cx.reply.integer(kNoTtl);
    } else {
      const int64_t ms = form.remaining ? *deadline_ms - cx.keys.now_ms() : *deadline_ms;
      cx.reply.integer((std::max<int64_t>(ms, 0) + form.scale - 1) / form.scale);
    }
  }
}

// -- records

std::span<const Bytes> named_members(Args args, size_t each) {
  size_t at = 2;
  while (!equal_ignore_case(args[at], kFieldsSyntax.keyword) &&
         !equal_ignore_case(args[at], kMembersSyntax.keyword))
    at++;
  const std::optional<int64_t> count = parse_int(args[at + 1]);
  return args.argv().subspan(at + 2, static_cast<size_t>(*count) * each);
}

void record_members(Context& cx, const Key& key, const ExpiringMembers& members,
                    std::span<const Bytes> names, const MemberCommands& commands, bool persists) {
  std::vector<Bytes> gone = {commands.erase, key.bytes};
  std::map<int64_t, std::vector<Bytes>> by_deadline;
  for (const Bytes name : names) {
    const std::optional<int64_t> deadline_ms = members.deadline_ms(name);
    deadline_ms ? by_deadline[*deadline_ms].push_back(name) : gone.push_back(name);
  }
  Effects& effects = *cx.keys.effects();
  if (gone.size() > 2) effects.write(cx.keys, key, gone);
  if (!persists) by_deadline.erase(kMemberNoDeadline);
  for (const auto& [deadline_ms, same] : by_deadline) {
    const std::string time = to_text(deadline_ms);
    const std::string count = to_text(static_cast<int64_t>(same.size()));
    std::vector<Bytes> argv = {commands.persist, key.bytes};
    if (deadline_ms != kMemberNoDeadline) argv = {commands.expire, key.bytes, time};
    argv.insert(argv.end(), {commands.list, count});
    argv.insert(argv.end(), same.begin(), same.end());
    effects.write(cx.keys, key, argv);
  }
}

}  // namespace cobnut
