#include "keyspace/cold/unreadable_value.h"

#include "base/log.h"
#include "base/text.h"
#include "keyspace/eviction/evictor.h"
#include "keyspace/keyspace.h"

namespace cobnut {
namespace {

constexpr size_t kUnreadKeyBytesShown = 128;

std::string error_with_key(tier::Fault fault, const std::string& shown_key) {
  return std::string(tier::error_of(fault)) + " (key '" + shown_key + "')";
}

}  // namespace

bool UnreadableValue::evict(Keyspace& home, int db) const {
  return fault_ == tier::Fault::kDamaged && home.evictor().evict_if_allowed(db, Key(key_));
}

std::string UnreadableValue::error() const {
  return error_with_key(fault_, printable(key_, kUnreadKeyBytesShown));
}

std::string UnreadableValue::logged_error() const {
  return error_with_key(fault_, log::user_data(key_, kUnreadKeyBytesShown));
}

}  // namespace cobnut
