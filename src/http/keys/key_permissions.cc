#include "http/keys/key_permissions.h"

#include <algorithm>
#include <utility>

#include "server_state/server.h"

namespace cobnut::http {
namespace {

// For each Type, the command whose reply has all that a preview shows.
constexpr Bytes kPreviewCommands[] = {"get",    "lrange",   "smembers", "zrange",   "hgetall",
                                      "xrange", "json.get", "bf.info",  "ft.sugget"};
static_assert(std::size(kPreviewCommands) == kTypeCount);

bool allows_any_of(const acl::Selector& selector, const acl::CommandSet& commands) {
  for (size_t number = 0; number < commands.size(); number++) {
    if (commands[number] && selector.allows_command(number)) return true;
  }
  return false;
}

}  // namespace

KeyPermissions::KeyPermissions(Server& server, acl::UserPointer user)
    : user_(std::move(user)),
      catalog_(server.users.rule_context(server.options.current()).catalog),
      shows_values_(server.options.current().http_console_values) {
  const acl::CommandSet& reads = catalog_.categories.at("read");
  if (allows_any_of(user_->root(), reads)) readers_.push_back(&user_->root());
  for (const acl::Selector& selector : user_->selectors()) {
    if (allows_any_of(selector, reads)) readers_.push_back(&selector);
  }
}

uint32_t KeyPermissions::fingerprint() const {
  std::string patterns;
  for (const acl::Selector* selector : readers_) patterns.append(selector->keys_text()).append(" ");
  return static_cast<uint32_t>(std::hash<std::string>()(patterns));
}

bool KeyPermissions::may_read(Bytes name, bool is_truncated) const {
  return std::ranges::any_of(readers_, [&](const acl::Selector* selector) {
    return is_truncated ? selector->allows_prefix(name, acl::kReads)
                        : selector->allows_key(name, acl::kReads);
  });
}

bool KeyPermissions::may_see_value(Bytes key, Type type) const {
  return shows_values_ && may_run(kPreviewCommands[static_cast<size_t>(type)], key);
}

bool KeyPermissions::may_run(Bytes command, Bytes key) const {
  const auto known = catalog_.commands.find(command);
  return known != catalog_.commands.end() &&
         std::ranges::any_of(readers_, [&](const acl::Selector* selector) {
           return selector->allows_command(known->second.number) &&
                  selector->allows_key(key, acl::kReads);
         });
}

}  // namespace cobnut::http
