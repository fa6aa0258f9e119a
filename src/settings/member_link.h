// Sends one request about settings to another member of the group, on its client port. Both sides
// first prove the group's secret (server_state/node_login.h). The call blocks.
//
//   REPLCONF cobnut-settings-get ?        +"text"     the member's shared settings, in quotes
//   REPLCONF cobnut-settings-check text   +OK         it could apply these
//   REPLCONF cobnut-settings-put text     +version    it has saved this version: the text's, or a
//                                                     later one
#pragma once

#include <functional>
#include <string>

#include "server_state/failover_group.h"
#include "server_state/server.h"

namespace cobnut {

constexpr Bytes kSettingsRequest = "cobnut-settings-";
constexpr Bytes kGetSettings = "cobnut-settings-get", kCheckSettings = "cobnut-settings-check",
                kPutSettings = "cobnut-settings-put";

struct MemberAnswer {
  enum class Kind : uint8_t { kAccepts, kRefuses, kSilent } kind;
  std::string text;  // the reply without its sign, or else the cause

  bool accepts() const { return kind == Kind::kAccepts; }
};

// A wait ends when `gives_up` returns true. REQUIRES: the thread of SettingsKeeper.
MemberAnswer ask_member(Server& server, const PeerView& member, Bytes request, Bytes argument,
                        const std::function<bool()>& gives_up);

}  // namespace cobnut
