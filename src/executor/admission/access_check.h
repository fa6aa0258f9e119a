// Whether a user may run a request. It finds the keys and channels among the arguments, and asks
// the user's selectors. admission.cc calls it for clients that are `needs_acl_check`, and for
// nobody else.
#pragma once

#include <optional>
#include <span>
#include <string>

#include "acl/denial_log.h"
#include "acl/user.h"
#include "executor/admission/admission_request.h"

namespace cobnut {

struct Denial {
  acl::Reason reason;
  size_t arg_index = 0;  // the key or the channel
};

// Nothing: the user may run it. Any thread. REQUIRES: the number of arguments fits the command.
std::optional<Denial> denial_of(const acl::User& user, const CommandSpec& spec,
                                std::span<const Bytes> argv);

// "User app has no permissions to access the 'k' key". Without `names_object` it does not say which
// key or channel, nor whose rights.
std::string denial_text(const Denial& denial, const acl::User& user, const CommandSpec& spec,
                        std::span<const Bytes> argv, bool names_object);

// The error reply for a request that its client's user may not run; empty: it may. ACL LOG gets an
// entry. REQUIRES: routable().
std::string access_error(CallSite site, const AdmissionRequest& attempt);

// Whether the client's user may run the request, and also read every key. The patterns of SORT
// name keys that no request shows.
bool may_read_any_key(Context& cx, Args args);

// Whether the client's user may run the request, and use all keys that begin with these prefixes.
bool may_use_prefixes(const AdmissionRequest& attempt, std::span<const std::string> prefixes,
                      acl::KeyNeeds needs);
bool may_use_prefixes(const acl::User& user, const CommandSpec& spec, std::span<const Bytes> argv,
                      std::span<const std::string> prefixes, acl::KeyNeeds needs);

// The usual case, in a few instructions: a command whose only key the user may read and write.
// False: access_error() has to tell.
inline bool is_surely_allowed(const AdmissionRequest& attempt) {
  const CommandSpec* const spec = attempt.request.spec;
  const ClientInfo& info = *attempt.client.info;
  if (attempt.request.args.key_count() != 1 || !attempt.client.authenticated ||
      info.user == nullptr || info.has_new_rights())
    return false;
  const acl::Selector& rights = info.user->root();
  return spec->route == Route::kKeys && spec->key_uses.empty() && !(spec->flags & kPubsub) &&
         rights.allows_command(spec->number) &&
         rights.allows_key(attempt.request.args.key().bytes, acl::kReadsAndWrites);
}

}  // namespace cobnut
