#include "sentinel/events.h"

#include <algorithm>
#include <utility>

#include "base/format.h"

namespace cobnut::sentinel {
namespace {

std::string address_of(const Instance& instance, bool tls) {
  return formatted("{} {}", instance.peer.host, instance.port(tls));
}

// A server is known by its address. A Sentinel is also known by its id, which is its name.
bool is_same(const Instance& a, const Instance& b) {
  return a.peer.host == b.peer.host && a.port(false) == b.port(false) &&
         a.port(true) == b.port(true) && (a.role != Role::kSentinel || a.peer.id == b.peer.id);
}

Event switch_event(const Instance& from, const Instance& to, const Settings& settings) {
  const auto text = [&](bool tls) {
    return settings.master_name + " " + address_of(from, tls) + " " + address_of(to, tls);
  };
  return {"+switch-master", text(false), text(true)};
}

}  // namespace

std::vector<Event> EventSource::follow(const GroupView& view, const Settings& settings) {
  std::vector<Event> events;
  follow_master(view, settings, events);
  if (!master_) return events;  // Every message has the address of a master.
  std::vector<Instance> replicas = instances_of(view, Role::kReplica);
  std::erase_if(replicas, [&](const Instance& replica) {
    return replica.peer.announced.is_hidden || is_same(replica, *master_);
  });
  follow_others(std::move(replicas), replicas_, settings, events);
  follow_others(instances_of(view, Role::kSentinel), sentinels_, settings, events);
  return events;
}

// The first master is announced as a switch from itself. A client may have subscribed while this
// member started, and may still use an earlier master.
void EventSource::follow_master(const GroupView& view, const Settings& settings,
                                std::vector<Event>& events) {
  const std::vector<Instance> masters = instances_of(view, Role::kMaster);
  if (!masters.empty() && !(master_ && is_same(*master_, masters[0]))) {
    events.push_back(switch_event(master_.value_or(masters[0]), masters[0], settings));
    master_ = Instance{Role::kMaster, masters[0].peer};
    replicas_.clear();  // All are announced again. node-redis notices a switch only by +slave.
  }
  const bool is_down = masters.empty() || masters[0].is_down;
  if (master_ && std::exchange(master_->is_down, is_down) != is_down)
    events.push_back(event_about(is_down ? "+sdown" : "-sdown", *master_, settings));
}

void EventSource::follow_others(std::vector<Instance> now, std::vector<Instance>& known,
                                const Settings& settings, std::vector<Event>& events) const {
  for (const Instance& instance : now) {
    const auto before =
        std::ranges::find_if(known, [&](const Instance& each) { return is_same(each, instance); });
    if (before == known.end()) {
      const char* const channel = instance.role == Role::kReplica ? "+slave" : "+sentinel";
      events.push_back(event_about(channel, instance, settings));
    }
    if (instance.is_down != (before != known.end() && before->is_down))
      events.push_back(event_about(instance.is_down ? "+sdown" : "-sdown", instance, settings));
  }
  known = std::move(now);
}

// The text is "ROLE NAME HOST PORT". For all but the master, "@ NAME HOST PORT" of it follows.
Event EventSource::event_about(const char* channel, const Instance& instance,
                               const Settings& settings) const {
  const auto text = [&](bool tls) {
    std::string words = std::string(name_of(instance.role)) + " " + instance.name(settings, tls) +
                        " " + address_of(instance, tls);
    if (instance.role != Role::kMaster && master_)
      words += " @ " + settings.master_name + " " + address_of(*master_, tls);
    return words;
  };
  return {channel, text(false), text(true)};
}

}  // namespace cobnut::sentinel
