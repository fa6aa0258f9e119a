// What the console may show of a key to one user. As for a request, a single selector must allow
// both the command and the key. An object keeps the rules of the moment at which it was made.
#pragma once

#include <vector>

#include "acl/user.h"
#include "keyspace/values/value_types.h"

namespace cobnut {
struct Server;
}

namespace cobnut::http {

class KeyPermissions {
 public:
  // REQUIRES: there is a user, and the thread may read the options.
  KeyPermissions(Server& server, acl::UserPointer user);

  // Each change of a user's rules makes another pointer.
  const acl::UserPointer& user() const { return user_; }
  // It changes with the answers of may_read(). A page then drops the keys that it has listed.
  uint32_t fingerprint() const;

  // Whether some command of @read may read the key. That shows its name and its metadata.
  // A truncated name needs a rule that covers every key which begins with it.
  bool may_read(Bytes name, bool is_truncated = false) const;
  bool reads_all_keys() const { return may_read("", true); }

  bool shows_values() const { return shows_values_; }  // http-console-values
  bool may_see_value(Bytes key, Type type) const;
  bool may_see_groups(Bytes key) const { return may_run("xinfo|groups", key); }
  bool may_see_consumers(Bytes key) const { return may_run("xinfo|consumers", key); }

 private:
  bool may_run(Bytes command, Bytes key) const;

  acl::UserPointer user_;
  const acl::Catalog& catalog_;
  bool shows_values_;
  std::vector<const acl::Selector*> readers_;  // the user's selectors with a command of @read
};

}  // namespace cobnut::http
