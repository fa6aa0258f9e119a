#include "cluster/runtime/login_probes.h"

#include <algorithm>

namespace cobnut::cluster {

bool LoginProbes::end_login(const std::string& host, const action::Connect& to, bool is_answered,
                            int64_t now_ms) {
  if (!is_answered && !targets_.contains({host, to.bus_port})) return false;
  Target& target = targets_[{host, to.bus_port}];
  const bool is_probe = target.probe == to.link;
  if (is_answered) target.to = to;
  if (is_answered || is_probe) target.due_ms = now_ms + kPeriodMs;
  if (is_probe) target.probe = 0;
  return is_probe;
}

std::vector<action::Connect> LoginProbes::take_due(const std::vector<Seed>& peers, int64_t now_ms,
                                                   const std::function<LinkId()>& new_link_id) {
  std::erase_if(targets_, [&](const auto& each) {
    return each.second.probe == 0 && std::ranges::none_of(peers, [&](const Seed& peer) {
             return peer.host == each.first.first && peer.bus_port == each.first.second;
           });
  });
  std::vector<action::Connect> due;
  for (auto& [entry, target] : targets_) {
    if (target.probe != 0 || now_ms < target.due_ms) continue;
    target.probe = target.to.link = new_link_id();
    due.push_back(target.to);
  }
  return due;
}

}  // namespace cobnut::cluster
