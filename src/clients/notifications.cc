#include "clients/notifications.h"

#include <initializer_list>
#include <span>
#include <string>

#include "command_api/changes/effects.h"
#include "config/option_checks.h"
#include "keyspace/maps/map_table.h"

namespace cobnut {
namespace {

// Appends "5:field", which is unambiguous for any bytes.
void append_with_length(std::string& text, Bytes name) {
  text.append(std::to_string(name.size())).append(":").append(name);
}

// Redis announces an overwrite before the command's own event, except for these.
bool precedes_overwrite(Event event) {
  return event == Event::kRenameTo || event == Event::kCopyTo || event == Event::kRestore;
}

// Redis deletes the target of COPY, RESTORE and RENAME first, so it calls that key new even if it
// existed. The change that stores the target of RENAME has no event, and precedes rename_from.
bool counts_as_new(std::span<const Effects::Change> changes, size_t index) {
  const Effects::Change& change = changes[index];
  if (change.made || change.event == Event::kCopyTo || change.event == Event::kRestore) return true;
  return change.kind == Mutation::Kind::kPut && change.event == Event::kNone &&
         index + 1 < changes.size() && changes[index + 1].event == Event::kRenameFrom;
}

// Publishes the messages of changes, in the order of Redis.
class EventPublisher {
 public:
  EventPublisher(Channels& channels, const std::bitset<128>& options)
      : channels_(channels), options_(options) {}

  void publish_change(const Effects::Change& change, bool is_new) {
    using Detail = Effects::Change::Detail;
    if (is_new) publish_event(change, Event::kNew);
    const bool is_event_first = precedes_overwrite(change.event);
    if (is_event_first) publish_event(change, change.event);
    if (change.detail == Detail::kOverwritten || change.detail == Detail::kTypeChanged)
      publish_event(change, Event::kOverwritten);
    if (change.detail == Detail::kTypeChanged) publish_event(change, Event::kTypeChanged);
    if (!is_event_first) publish_event(change, change.event);
    if (change.detail == Detail::kSubkeys && has(event_letter(change.event)))
      publish_subkeys(change);
  }

  void publish_event(const Effects::Change& change, Event event) {
    if (!has(event_letter(event))) return;
    const Bytes key = change.key.bytes, name = event_name(event);
    if (has('K')) publish("keyspace", change.db, {key}, name);
    if (has('E')) publish("keyevent", change.db, {name}, key);
  }

 private:
  bool has(char option) const { return options_[static_cast<unsigned char>(option)]; }

  // The channel is "__<kind>@<db>__:", followed by the parts.
  void publish(Bytes kind, int db, std::initializer_list<Bytes> parts, Bytes message) {
    channel_.assign("__").append(kind).append("@").append(std::to_string(db)).append("__:");
    for (const Bytes part : parts) channel_.append(part);
    channels_.publish(ChannelKind::kChannel, channel_, message);
  }

  void publish_subkeys(const Effects::Change& change) {
    const Bytes key = change.key.bytes, name = event_name(change.event);
    std::string list;
    for (const Bytes subkey :
         has('S') || has('T') || has('V') ? change.subkeys() : std::span<const Bytes>()) {
      if (!list.empty()) list += ',';
      append_with_length(list, subkey);
    }
    if (has('S')) publish("subkeyspace", change.db, {key}, std::string(name) + "|" + list);
    if (has('T')) {
      std::string message;
      append_with_length(message, key);
      publish("subkeyevent", change.db, {name}, message.append("|").append(list));
    }
    // The first newline of this channel ends the key.
    if (has('I') && key.find('\n') == Bytes::npos) {
      for (const Bytes subkey : change.subkeys())
        publish("subkeyspaceitem", change.db, {key, "\n", subkey}, name);
    }
    if (has('V')) publish("subkeyspaceevent", change.db, {name, "|", key}, list);
  }

  Channels& channels_;
  const std::bitset<128>& options_;
  std::string channel_;
};

}  // namespace

void Notifications::follow_options() {
  options_.reset();
  for (const char option : published_.current().notify_keyspace_events) {
    if (option != 'A') options_.set(static_cast<unsigned char>(option));
    for (const char each : option == 'A' ? kEventClassesOfAll : Bytes())
      options_.set(static_cast<unsigned char>(each));
  }
  const bool on = has_any("KE") || notifies_subkeys();
  if (on == on_.load()) return;
  on_.store(on);
  on ? change_listeners_.add(*this) : change_listeners_.remove(*this);
}

void Notifications::on_changes(const Effects& effects) {
  if (channels_.clients() == 0) return;
  EventPublisher publisher(channels_, options_);
  const std::span<const Effects::Change> changes = effects.changes();
  for (size_t i = 0; i < changes.size(); i++) {
    const Effects::Change& change = changes[i];
    publisher.publish_change(change, counts_as_new(changes, i));
    if (change.event == Event::kLoaded && effects.maps().policy_of(0, change.key.bytes).is_mirror)
      publisher.publish_event(change, Event::kMirrored);
  }
}

}  // namespace cobnut
