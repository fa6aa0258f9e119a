#include "executor/admission/access_check.h"

#include <tuple>

#include "base/assert.h"
#include "base/clock.h"
#include "clients/client_line.h"
#include "command_api/key_access.h"

namespace cobnut {
namespace {

using acl::Reason;

acl::KeyNeeds permissions_for(KeyFlags flags) {
  return (flags.has(KeyFlags::kAccess) ? acl::kReads : 0) |
         (flags.has(KeyFlags::kUpdate | KeyFlags::kInsert | KeyFlags::kDelete) ? acl::kWrites : 0);
}

bool allows_command(const acl::Selector& rights, const CommandSpec& spec,
                    std::span<const Bytes> argv) {
  return rights.allows_command(spec.number) || (spec.flags & kNoAuth) ||
         (argv.size() > 1 && rights.allows_first_argument(spec.number, argv[1]));
}

std::optional<Denial> denied_key(const acl::Selector& rights, const CommandSpec& spec,
                                 std::span<const Bytes> argv) {
  if (spec.key_flags.has(KeyFlags::kNotKey)) return std::nullopt;
  if (spec.prefix != nullptr) {
    const KeyPrefix prefix = spec.prefix(argv);
    if (!rights.allows_prefix(prefix.text, permissions_for(prefix.flags)))
      return Denial{Reason::kKey, prefix.arg_index};
  }
  std::optional<Denial> denial;
  for_each_access(spec, argv, 0, [&](const KeyAccess& access) {
    if (!denial && !rights.allows_key(access.name(), permissions_for(access.flags())))
      denial = Denial{Reason::kKey, access.arg_index};
  });
  return denial;
}

// To leave a channel needs no right.
std::optional<Denial> denied_channel(const acl::Selector& rights, const CommandSpec& spec,
                                     std::span<const Bytes> argv) {
  const bool publishes = (spec.flags & kMayReplicate) != 0;
  const size_t end = publishes ? 2 : spec.flags & kSubscribes ? argv.size() : 0;
  for (size_t arg_index = 1; arg_index < end; arg_index++) {
    const bool allowed = spec.flags & kTakesPatterns
                             ? rights.allows_channel_pattern(argv[arg_index])
                             : rights.allows_channel(argv[arg_index]);
    if (!allowed) return Denial{Reason::kChannel, arg_index};
  }
  return std::nullopt;
}

std::optional<Denial> denial_by(const acl::Selector& rights, const CommandSpec& spec,
                                std::span<const Bytes> argv) {
  if (!allows_command(rights, spec, argv)) return Denial{Reason::kCommand};
  return spec.flags & kPubsub ? denied_channel(rights, spec, argv) : denied_key(rights, spec, argv);
}

// Calls f(const acl::User&) with the rights that the client has now.
template <typename F>
auto with_user_of(const Client& client, Server& server, F f) {
  const ClientInfo& info = *client.info;
  if (info.user != nullptr && !info.has_new_rights()) return f(*info.user);
  return f(*server.users.newest_of(info));
}

std::string changed_before_exec(Reason reason) {
  return std::string(
             "NOPERM ACLs rules changed between the moment the transaction was accumulated and the "
             "EXEC call. This command is no longer allowed for the following reason: no permission "
             "to ") +
         (reason == Reason::kCommand ? "execute the command or subcommand"
          : reason == Reason::kKey   ? "touch the specified keys"
                                     : "access one of the channels used as arguments");
}

[[gnu::cold]] std::string refuse_access(CallSite site, const AdmissionRequest& attempt,
                                        const acl::User& user, const Denial& denial) {
  const CommandSpec& spec = *attempt.request.spec;
  const std::span<const Bytes> argv = attempt.request.args.argv();
  Session* const session = attempt.request.session;
  const bool in_multi = session != nullptr && session->queueing();
  attempt.server.users.denials.add(
      denial.reason,
      site == CallSite::kScript ? "lua"
      : in_multi                ? "multi"
                                : "toplevel",
      denial.reason == Reason::kCommand ? spec.name : argv[denial.arg_index], user.name(),
      client_line(attempt.server.clients, *attempt.client.info, session, monotonic_clock_ms()),
      wall_clock_ms());
  if (site == CallSite::kInTransaction) return changed_before_exec(denial.reason);
  return (site == CallSite::kScript ? "ERR ACL failure in script: " : "NOPERM ") +
         denial_text(denial, user, spec, argv, false);
}

}  // namespace

std::optional<Denial> denial_of(const acl::User& user, const CommandSpec& spec,
                                std::span<const Bytes> argv) {
  DEBUG_ASSERT(routable(&spec, argv));
  Denial told{Reason::kCommand};  // the denial by the selector that got furthest
  const bool allowed = user.any_selector([&](const acl::Selector& rights) {
    const std::optional<Denial> denial = denial_by(rights, spec, argv);
    if (denial &&
        std::tie(denial->reason, denial->arg_index) > std::tie(told.reason, told.arg_index))
      told = *denial;
    return !denial;
  });
  return allowed ? std::nullopt : std::optional(told);
}

std::string denial_text(const Denial& denial, const acl::User& user, const CommandSpec& spec,
                        std::span<const Bytes> argv, bool names_object) {
  const std::string subject = "User " + user.name() + " has no permissions to ";
  if (denial.reason == Reason::kCommand)
    return subject + "run the '" + std::string(spec.name) + "' command";
  const std::string kind = denial.reason == Reason::kKey ? "key" : "channel";
  if (!names_object) return "No permissions to access a " + kind;
  return subject + "access the '" + std::string(argv[denial.arg_index]) + "' " + kind;
}

std::string access_error(CallSite site, const AdmissionRequest& attempt) {
  return with_user_of(attempt.client, attempt.server, [&](const acl::User& user) {
    const std::optional<Denial> denial =
        denial_of(user, *attempt.request.spec, attempt.request.args.argv());
    return denial ? refuse_access(site, attempt, user, *denial) : std::string();
  });
}

bool may_use_prefixes(const AdmissionRequest& attempt, std::span<const std::string> prefixes,
                      acl::KeyNeeds needs) {
  return !attempt.client.needs_acl_check ||
         with_user_of(attempt.client, attempt.server, [&](const acl::User& user) {
           return may_use_prefixes(user, *attempt.request.spec, attempt.request.args.argv(),
                                   prefixes, needs);
         });
}

bool may_use_prefixes(const acl::User& user, const CommandSpec& spec, std::span<const Bytes> argv,
                      std::span<const std::string> prefixes, acl::KeyNeeds needs) {
  return user.any_selector([&](const acl::Selector& rights) {
    const auto is_allowed = [&](Bytes prefix) { return rights.allows_prefix(prefix, needs); };
    return allows_command(rights, spec, argv) && std::ranges::all_of(prefixes, is_allowed);
  });
}

bool may_read_any_key(Context& cx, Args args) {
  return !cx.client.needs_acl_check ||
         with_user_of(cx.client, cx.server, [&](const acl::User& user) {
           return user.any_selector([&](const acl::Selector& rights) {
             return rights.reads_all_keys() && !denial_by(rights, cx.spec, args.argv());
           });
         });
}

}  // namespace cobnut
