#include "commands/client/client_tracking.h"

#include <string>
#include <utility>

#include "base/errors.h"
#include "base/text.h"
#include "clients/session.h"
#include "command_api/arguments.h"
#include "executor/admission/memory_claim.h"
#include "server_state/server.h"

namespace cobnut {
namespace {

using Choice = TrackingMode::Choice;

struct TrackingOptions {
  TrackingMode mode;
  bool opt_in = false, opt_out = false;
  std::vector<Bytes> prefixes;
};

// False: the error is replied.
bool parse_redirect(Context& cx, Bytes arg, TrackingMode* mode) {
  if (mode->redirect != nullptr) return failed(cx, err::kRedirectOnce);
  const std::optional<int64_t> id = integer_argument(cx, arg);
  if (!id) return false;
  mode->redirect = cx.server.clients.find(static_cast<uint64_t>(*id));
  // The link to a replica or a master is listed as a client, but it cannot take messages.
  if (mode->redirect != nullptr && mode->redirect->peer == ClientInfo::Peer::kNone) return true;
  return failed(cx, err::kRedirectNobody);
}

// Nothing: the error is replied.
std::optional<TrackingOptions> parse_tracking_options(Context& cx, Args args) {
  TrackingOptions wanted;
  for (size_t i = 3; i < args.size(); i++) {
    const bool has_value = i + 1 < args.size();
    if (equal_ignore_case(args[i], "redirect") && has_value) {
      if (!parse_redirect(cx, args[++i], &wanted.mode)) return std::nullopt;
    } else if (equal_ignore_case(args[i], "prefix") && has_value) {
      wanted.prefixes.push_back(args[++i]);
    } else if (equal_ignore_case(args[i], "bcast")) {
      wanted.mode.broadcast = true;
    } else if (equal_ignore_case(args[i], "optin")) {
      wanted.opt_in = true;
    } else if (equal_ignore_case(args[i], "optout")) {
      wanted.opt_out = true;
    } else if (equal_ignore_case(args[i], "noloop")) {
      wanted.mode.no_loop = true;
    } else {
      return nothing(cx, err::kSyntax);
    }
  }
  if (wanted.opt_in) wanted.mode.choice = Choice::kOptIn;
  if (wanted.opt_out) wanted.mode.choice = Choice::kOptOut;
  return wanted;
}

// What is wrong with these options for a client in this mode; empty: nothing.
Bytes conflict(const TrackingOptions& wanted, const std::optional<TrackingMode>& now) {
  const TrackingMode& mode = wanted.mode;
  if (!mode.broadcast && !wanted.prefixes.empty()) return err::kPrefixWithoutBroadcast;
  if (now && now->broadcast != mode.broadcast) return err::kBroadcastSwitch;
  if (mode.broadcast && (wanted.opt_in || wanted.opt_out)) return err::kBroadcastChoice;
  if (wanted.opt_in && wanted.opt_out) return err::kOptInAndOut;
  const bool switches = now && now->choice != mode.choice && now->choice != Choice::kAll;
  return switches && mode.choice != Choice::kAll ? err::kOptSwitch : Bytes();
}

bool overlap(Bytes a, Bytes b) { return a.starts_with(b) || b.starts_with(a); }

// Each key belongs to one prefix of a client at most. False: the error is replied.
bool prefixes_apart(Context& cx, const TrackingOptions& wanted,
                    const std::optional<TrackingMode>& now) {
  const auto refuse = [&](const char* error, Bytes a, Bytes b) {
    cx.reply.error_format(error, shown_size(a), a.data(), shown_size(b), b.data());
    return false;
  };
  const auto there_already = now ? now->prefixes : TrackingMode().prefixes;
  for (size_t i = 0; i < wanted.prefixes.size(); i++) {
    const Bytes prefix = wanted.prefixes[i];
    for (const std::string& there : there_already)
      if (overlap(prefix, there)) return refuse(err::kPrefixOverlaps, prefix, there);
    for (size_t j = i + 1; j < wanted.prefixes.size(); j++)
      if (overlap(prefix, wanted.prefixes[j]))
        return refuse(err::kPrefixesOverlap, prefix, wanted.prefixes[j]);
  }
  return true;
}

}  // namespace

void cmd_client_tracking(Context& cx, Args args) {
  std::optional<TrackingOptions> wanted = parse_tracking_options(cx, args);
  if (!wanted) return;
  Tracking& tracking = cx.server.tracking;
  Session& session = *cx.session;
  if (equal_ignore_case(args[2], "off")) {
    tracking.stop(session);
    return cx.reply.ok();
  }
  if (!equal_ignore_case(args[2], "on")) return cx.reply.error(err::kSyntax);
  const std::optional<TrackingMode> now = tracking.mode(session);
  if (const Bytes error = conflict(*wanted, now); !error.empty()) return cx.reply.error(error);
  size_t bytes = 0;
  for (const Bytes prefix : wanted->prefixes) bytes += tracking_prefix_bytes(prefix);
  const MemoryClaim claim(cx, bytes);
  if (!claim || !prefixes_apart(cx, *wanted, now)) return;
  TrackingMode& mode = wanted->mode;
  if (mode.broadcast) {
    if (now) mode.prefixes = now->prefixes;
    mode.prefixes.insert(wanted->prefixes.begin(), wanted->prefixes.end());
    if (mode.prefixes.empty()) mode.prefixes.emplace();
  }
  cx.server.clients.pin(session.info());
  if (mode.redirect != nullptr) cx.server.clients.pin(*mode.redirect);
  tracking.start(session, std::move(mode));
  // What EXEC does after this was begun without anybody who notes it.
  if (session.queueing()) tracking.notify_all(session);
  cx.reply.ok();
}

void cmd_client_caching(Context& cx, Args args) {
  using TrackedReads = Session::TrackedReads;
  Session& session = *cx.session;
  const bool yes = equal_ignore_case(args[2], "yes");
  if (!session.info().tracked.load(std::memory_order_relaxed))
    return cx.reply.error(err::kCachingUntracked);
  if (!yes && !equal_ignore_case(args[2], "no")) return cx.reply.error(err::kSyntax);
  if (session.tracked_reads() != (yes ? TrackedReads::kOptIn : TrackedReads::kOptOut))
    return cx.reply.error(yes ? err::kCachingYes : err::kCachingNo);
  session.choose_next(true);
  cx.reply.ok();
}

void cmd_client_getredir(Context& cx, Args) {
  cx.reply.integer(cx.session->info().redirect.load(std::memory_order_relaxed));
}

void cmd_client_trackinginfo(Context& cx, Args) {
  const Session& session = *cx.session;
  const std::optional<TrackingMode> mode = cx.server.tracking.mode(session);
  std::vector<Bytes> flags{mode ? "on" : "off"};
  if (mode && mode->broadcast) flags.emplace_back("bcast");
  if (mode && mode->choice == Choice::kOptIn) flags.emplace_back("optin");
  if (mode && mode->choice == Choice::kOptOut) flags.emplace_back("optout");
  if (session.has_chosen_next())
    flags.emplace_back(mode->choice == Choice::kOptIn ? "caching-yes" : "caching-no");
  if (mode && mode->no_loop) flags.emplace_back("noloop");
  if (cx.client.info->redirect_broken.load(std::memory_order_relaxed))
    flags.emplace_back("broken_redirect");
  cx.reply.map(3);
  cx.reply.bulk("flags");
  reply_bulk_set(cx.reply, flags);
  reply_pair(cx.reply, "redirect", cx.client.info->redirect.load(std::memory_order_relaxed));
  cx.reply.bulk("prefixes");
  const size_t prefixes = mode ? mode->prefixes.size() : 0;
  cx.reply.array(prefixes);
  if (prefixes == 0) return;
  for (const std::string& prefix : mode->prefixes) cx.reply.bulk(prefix);
}

}  // namespace cobnut
