#include "clients/notifications.h"

#include <string>

#include "command_api/changes/effects.h"

namespace cobnut {

void Notifications::follow_options() {
  options_.reset();
  for (const char option : published_.current().notify_keyspace_events) {
    if (option != 'A') options_.set(static_cast<unsigned char>(option));
    for (const char each : option == 'A' ? Bytes("g$lshzxetd") : Bytes())
      options_.set(static_cast<unsigned char>(each));
  }
  const bool on = has('K') || has('E');
  if (on == on_.load()) return;
  on_.store(on);
  on ? change_listeners_.add(*this) : change_listeners_.remove(*this);
}

void Notifications::on_changes(const Effects& effects) {
  if (channels_.clients() == 0) return;
  std::string channel;
  const auto publish = [&](const Effects::Change& change, Event event) {
    if (!has(event_letter(event))) return;
    const Bytes name = event_name(event);
    const std::string database = "@" + std::to_string(change.db) + "__:";
    if (has('K')) {
      channel.assign("__keyspace").append(database).append(change.key.bytes);
      channels_.publish(ChannelKind::kChannel, channel, name);
    }
    if (has('E')) {
      channel.assign("__keyevent").append(database).append(name);
      channels_.publish(ChannelKind::kChannel, channel, change.key.bytes);
    }
  };
  for (const Effects::Change& change : effects.changes()) {
    if (change.made) publish(change, Event::kNew);
    if (change.event != Event::kNone) publish(change, change.event);
  }
}

}  // namespace cobnut
