// Sorted sets: what takes elements off an end, draws them at random, or walks over all of them.
#include <algorithm>
#include <vector>

#include "base/numbers.h"
#include "base/random.h"
#include "base/text.h"
#include "command_api/arguments.h"
#include "command_api/scan_arguments.h"
#include "command_api/scan_pace.h"
#include "commands/command_memory.h"
#include "commands/families.h"
#include "commands/repeated_draws.h"
#include "commands/zset/zset_commands.h"
#include "server_state/server.h"

namespace cobnut {

// -- popping

bool has_living(const ZsetView& zset) { return zset.slice(0, zset.size(), false, 0, 1).shown > 0; }

Zset::Slice slice_at_end(const ZsetView& zset, ZsetEnd end, size_t count) {
  const auto most = static_cast<int64_t>(std::min<size_t>(count, INT64_MAX));
  return zset.slice(0, zset.size(), end == ZsetEnd::kHigh, 0, most);
}

void reply_popped(Context& cx, Zset& zset, ZsetEnd end, size_t count, bool in_pairs) {
  const Zset::Slice slice = slice_at_end(zset, end, count);
  cx.reply.array(in_pairs ? slice.shown : 2 * slice.shown);
  reply_and_erase(cx, zset, end, slice, in_pairs);
}

void reply_and_erase(Context& cx, Zset& zset, ZsetEnd end, const Zset::Slice& slice,
                     bool in_pairs) {
  const bool reverse = end == ZsetEnd::kHigh;
  zset.visit(slice, [&](Bytes member, double score) {
    if (in_pairs) cx.reply.array(2);
    cx.reply.bulk(member);
    cx.reply.real(score);
  });
  if (slice.shown == 0) return;
  // Expired members between them are removed too, since nobody sees them any more.
  const size_t first = reverse ? slice.first + 1 - slice.span : slice.first;
  erase_ranks_by_name(cx, zset, first, slice.span, reverse ? Event::kZpopmax : Event::kZpopmin);
}

std::optional<ZsetMultiPop> parse_zset_multi_pop(Context& cx, Args args, size_t first) {
  const auto keys = parse_int(args[first]);
  if (!keys || *keys <= 0) return nothing(cx, err::kNumkeysNotPositive);
  ZsetMultiPop parsed{.keys = static_cast<size_t>(*keys)};
  if (parsed.keys >= args.size() || first + parsed.keys + 1 >= args.size())
    return nothing(cx, err::kSyntax);
  size_t at = first + parsed.keys + 1;
  if (equal_ignore_case(args[at], "max"))
    parsed.end = ZsetEnd::kHigh;
  else if (!equal_ignore_case(args[at], "min"))
    return nothing(cx, err::kSyntax);
  bool counted = false;
  for (at++; at < args.size(); at += 2) {
    if (counted || !equal_ignore_case(args[at], "count") || at + 1 == args.size())
      return nothing(cx, err::kSyntax);
    const auto count = parse_int(args[at + 1]);
    if (!count || *count <= 0) return nothing(cx, err::kCountPositive);
    parsed.count = static_cast<size_t>(*count);
    counted = true;
  }
  return parsed;
}

namespace {

void zpop(Context& cx, Args args, ZsetEnd end) {
  if (args.size() > 3) return cx.reply.error(err::kSyntax);
  size_t count = 1;
  if (args.size() == 3) {
    const auto asked = bounded_argument(cx, args[2], err::kNotPositive, 0);
    if (!asked) return;
    count = static_cast<size_t>(*asked);
  }
  const Key key = args.key();
  auto zset = zset_to_edit(cx, key);
  if (zset && reserve_for_removal(cx, key, count))
    reply_popped(cx, *zset, end, count, cx.reply.resp() > 2 && args.size() == 3);
}

void cmd_zpopmin(Context& cx, Args args) { zpop(cx, args, ZsetEnd::kLow); }
void cmd_zpopmax(Context& cx, Args args) { zpop(cx, args, ZsetEnd::kHigh); }

void cmd_zmpop(Context& cx, Args args) {
  const auto parsed = parse_zset_multi_pop(cx, args, 1);
  if (!parsed) return;
  for (size_t i = 0; i < parsed->keys; i++) {
    const Key key = args.key(i);
    auto zset = zset_to_edit(cx, key);
    if (!zset) return;
    if (!has_living(*zset)) continue;
    if (!reserve_for_removal(cx, key, parsed->count)) return;
    cx.reply.array(2);
    cx.reply.bulk(key.bytes);
    return reply_popped(cx, *zset, parsed->end, parsed->count, true);
  }
  cx.reply.null_array();
}

// -- ZRANDMEMBER

// Draws of any element: as types/member_expiry/live_sampler.h, without a copy of what is drawn.
class Draws {
 public:
  explicit Draws(const ZsetView& zset) : zset_(zset) {}
  bool any() const { return has_living(zset_); }
  template <typename Show>  // (Bytes member, double score). REQUIRES: any()
  void next(const Show& show) {
    constexpr int kTries = 20;  // ranks count members that have expired and not yet reaped
    for (int i = 0; i < kTries && living_.empty(); i++) {
      const size_t rank = fast_random() % zset_.size();
      const Zset::Slice slice = zset_.slice(rank, rank + 1, false);
      if (slice.shown > 0) return zset_.visit(slice, show);
    }
    if (living_.empty())
      zset_.visit_all([this](Bytes member, double score) { living_.push_back({member, score}); });
    const Element& drawn = living_[fast_random() % living_.size()];
    show(drawn.member, drawn.score);
  }

 private:
  struct Element {
    Bytes member;  // a view into the set, which is large: it stays while nothing is changed
    double score;
  };
  const ZsetView& zset_;
  std::vector<Element> living_;  // empty until nearly all are seen to have expired
};

void reply_one_draw(Context& cx, const ZsetView& zset) {
  Draws draws(zset);
  if (!draws.any()) return cx.reply.null();
  draws.next([&](Bytes member, double) { cx.reply.bulk(member); });
}

void reply_draws(Context& cx, const ZsetView& zset, size_t count, bool with_scores) {
  Draws draws(zset);
  if (!draws.any()) return cx.reply.array(0);
  reply_elements_header(cx, count, with_scores);
  repeat_draws(cx, count, [&] {
    draws.next([&](Bytes member, double score) { reply_element(cx, member, score, with_scores); });
  });
}

// `count` different ranks in random order: the beginning of a shuffle, or for a few of many drawn
// one by one. REQUIRES: count <= size.
std::vector<size_t> draw_ranks(size_t size, size_t count) {
  std::vector<size_t> ranks;
  if (count * 3 >= size) {
    for (size_t rank = 0; rank < size; rank++) ranks.push_back(rank);
    for (size_t i = 0; i < count; i++) std::swap(ranks[i], ranks[i + fast_random() % (size - i)]);
    ranks.resize(count);
    return ranks;
  }
  std::vector<bool> taken(size);
  while (ranks.size() < count) {
    const size_t rank = fast_random() % size;
    if (taken[rank]) continue;
    taken[rank] = true;
    ranks.push_back(rank);
  }
  return ranks;
}

// Different elements, in random order, but in their own where some may have expired: each is taken
// then with the probability that fills the sample (Knuth, TAOCP 2, algorithm 3.4.2 S).
void reply_sample(Context& cx, const ZsetView& zset, size_t count, bool with_scores) {
  const auto reply = [&](Bytes member, double score) {
    reply_element(cx, member, score, with_scores);
  };
  size_t unseen = zset.living(0, zset.size());
  size_t left = std::min(count, unseen);
  CommandMemory memory(cx);  // for draw_ranks(), whose vector doubles
  if (left < unseen && !memory.reserve(std::min(unseen, 3 * left) * 2 * sizeof(size_t))) return;
  reply_elements_header(cx, left, with_scores);
  if (left == unseen) return zset.visit_all(reply);
  if (!zset.may_have_expired()) {
    for (const size_t rank : draw_ranks(unseen, left))
      zset.visit(zset.slice(rank, rank + 1, false), reply);
    return;
  }
  zset.visit_all([&](Bytes member, double score) {
    if (fast_random() % unseen-- >= left) return;
    left--;
    reply(member, score);
  });
}

void cmd_zrandmember(Context& cx, Args args) {
  std::optional<int64_t> count;
  const bool with_scores = args.size() == 4;
  if (args.size() > 2) {
    count = integer_argument(cx, args[2]);
    if (!count) return;
    if (*count == INT64_MIN) return cx.reply.error(err::kCountRange);
    if (args.size() > 4 || (with_scores && !equal_ignore_case(args[3], "withscores")))
      return cx.reply.error(err::kSyntax);
    if (with_scores && (*count < -INT64_MAX / 2 || *count > INT64_MAX / 2))
      return cx.reply.error(err::kOutOfRange);
  }
  const Key key = args.key();
  const auto zset = zset_to_read(cx, key);
  if (!zset) return;
  if (!count) return reply_one_draw(cx, *zset);
  if (*count == 0 || zset->size() == 0) return cx.reply.array(0);
  if (*count < 0) return reply_draws(cx, *zset, static_cast<size_t>(-*count), with_scores);
  reply_sample(cx, *zset, static_cast<size_t>(*count), with_scores);
}

// -- ZSCAN

void cmd_zscan(Context& cx, Args args) {
  const auto cursor = parse_scan_cursor(args[2]);
  if (!cursor) return cx.reply.error(err::kCursor);
  const Key key = args.key();
  const auto zset = zset_to_read(cx, key);
  if (!zset) return;
  if (!zset->exists()) {
    reply_scan_cursor(cx, 0);
    return cx.reply.array(0);
  }
  ScanArguments options;
  if (!parse_scan_arguments(cx, args.argv().subspan(3), ScanExtra::kNoScores, &options)) return;
  struct Seen {
    std::string member;
    double score;
  };
  CommandMemory memory(cx);
  std::vector<Seen> seen;  // their number comes first in the reply
  const uint64_t next =
      scan_members(*zset, *cursor, options, seen, [&](Bytes member, double score) {
        if (options.pattern.takes(member))
          memory.push(seen, {std::string(member), score}, member.size());
      });
  if (!memory.finish()) return;
  reply_scan_cursor(cx, next);
  cx.reply.array(seen.size() * (options.no_values ? 1 : 2));
  char digits[kDoubleTextMax];
  for (const Seen& element : seen) {
    cx.reply.bulk(element.member);
    if (options.no_values) continue;
    // A small set shows what stands in its listpack.
    if (zset->is_small() && zset::is_stored_integer(element.score))
      cx.reply.bulk_integer(static_cast<int64_t>(element.score));
    else
      cx.reply.bulk({digits, format_double(element.score, digits)});
  }
}

constexpr CommandSpec kZsetPopRows[] = {
    {.name = "zmpop",
     .run = cmd_zmpop,
     .arity = -4,
     .flags = kWrite | kMovableKeys | kPops,
     .keys = {.first = 2, .last = -1, .step = 1, .count_at = 1},
     .key_flags = "RW access delete",
     .since = "7.0.0",
     .complexity = "O(K+M*log(N)), where K is the number of keys, M the number of elements taken "
                   "and N the size of the set.",
     .summary =
         "Takes elements off the lowest or highest end of the first sorted set that has any.",
     .syntax = "numkeys key... where{MIN | MAX} [COUNT count]"},
    {.name = "zpopmax",
     .run = cmd_zpopmax,
     .arity = -2,
     .flags = kWrite | kFast | kPops,
     .key_flags = "RW access delete",
     .since = "5.0.0",
     .complexity =
         "O(M*log(N)), where M is the number of elements taken and N the size of the sorted set.",
     .summary = "Takes the elements with the highest scores off a sorted set.",
     .syntax = "key [count]"},
    {.name = "zpopmin",
     .run = cmd_zpopmin,
     .arity = -2,
     .flags = kWrite | kFast | kPops,
     .key_flags = "RW access delete",
     .since = "5.0.0",
     .complexity =
         "O(M*log(N)), where M is the number of elements taken and N the size of the sorted set.",
     .summary = "Takes the elements with the lowest scores off a sorted set.",
     .syntax = "key [count]"},
    {.name = "zrandmember",
     .run = cmd_zrandmember,
     .arity = -2,
     .flags = kReadonly | kShares,
     .key_flags = "RO access",
     .since = "6.2.0",
     .complexity = "O(M*log(N)), where M is the number of elements returned and N the size of the "
                   "sorted set.",
     .summary = "Returns random elements of a sorted set.",
     .syntax = "key [options{count [WITHSCORES]}]",
     .tips = "nondeterministic_output"},
    {.name = "zscan",
     .run = cmd_zscan,
     .arity = -3,
     .flags = kReadonly | kShares,
     .key_flags = "RO access",
     .since = "2.8.0",
     .complexity = "O(1) for each call, O(N) for a whole walk over N elements.",
     .summary = "Walks over the elements of a sorted set, some at a time.",
     .syntax = "key cursor [MATCH pattern] [COUNT count] [NOSCORES@8.0.0]",
     .tips = "nondeterministic_output"},
};

}  // namespace

constinit const std::span<const CommandSpec> kZsetPopCommands =
    command_rows<kZsetPopRows, kZsetGroup>();

}  // namespace cobnut
