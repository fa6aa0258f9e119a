// Checks whether an ACL user may run a request. It finds the keys and channels among the arguments,
// and tests them against the user's selectors. admission.cc calls it only for clients that have
// `needs_acl_check` set.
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
  size_t arg_index = 0;  // index of the argument that names the denied key or channel
};

// Returns why the user may not run the request, or nullopt if the user may. Any thread may call it.
// REQUIRES: the number of arguments fits the command.
std::optional<Denial> denial_of(const acl::User& user, const CommandSpec& spec,
                                std::span<const Bytes> argv);

// Returns a text such as "User app has no permissions to access the 'k' key". If `names_object` is
// false, the text for a key or channel names neither it nor the user.
std::string denial_text(const Denial& denial, const acl::User& user, const CommandSpec& spec,
                        std::span<const Bytes> argv, bool names_object);

// Returns the error reply if the client's user may not run the request, and adds an entry to ACL
// LOG. Returns an empty string if the user may run it. REQUIRES: the request is routable().
std::string access_error(CallSite site, const AdmissionRequest& attempt);

// Returns true if the client's user may run the request and also read every key. SORT needs this,
// because its patterns read keys that are not among its arguments.
bool may_read_any_key(Context& cx, Args args);

// Whether the client's user may run the request, and use all keys that begin with these prefixes.
bool may_use_prefixes(const AdmissionRequest& attempt, std::span<const std::string> prefixes,
                      acl::KeyNeeds needs);
bool may_use_prefixes(const acl::User& user, const CommandSpec& spec, std::span<const Bytes> argv,
                      std::span<const std::string> prefixes, acl::KeyNeeds needs);

// Fast path of the ACL check. Returns true for an allowed command whose only key the user may read
// and write. If it returns false, the caller must ask access_error().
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
