#include "settings/member_link.h"

#include <algorithm>
#include <optional>

#include "base/text.h"
#include "config/kept_settings.h"
#include "peer/blocking_link.h"
#include "server_state/cluster.h"
#include "server_state/cluster_secret.h"
#include "server_state/node_login.h"

namespace cobnut {
namespace {

// A member that the bus has lost ends the wait sooner.
constexpr int64_t kMemberPatienceMs = 5000;
constexpr size_t kLoginLineBytesMax = 8192;
constexpr size_t kAnswerBytesMax = 4 * kKeptSettingsBytesMax;  // Quotes take four for each byte.

ConnectOptions way_to_member(Server& server, const PeerView& member) {
  const OptionsReadGuard reads(server.options, PublishedOptions::Other::kSettings);
  const std::shared_ptr<const TlsContext> tls = server.tls.get().replication;
  return {member.host, member.port_for(tls != nullptr), server.options.current().bind_source_addr,
          kMemberPatienceMs, tls};
}

template <typename Words>
std::optional<std::string> exchange_line(BlockingLink& link, const Words& words, size_t bytes_max) {
  link.add(std::vector<Bytes>(std::begin(words), std::end(words)));
  return link.flush() ? link.read_line(bytes_max) : std::nullopt;
}

MemberAnswer silence() { return {MemberAnswer::Kind::kSilent, "it does not answer"}; }
MemberAnswer refusal_by_member(Bytes why) {
  return {MemberAnswer::Kind::kRefuses, printable(why, 1024)};
}

// The challenge begins with the node id, so no other server can pass the proof on.
MemberAnswer log_in_at_member(BlockingLink& link, const PeerView& member,
                              const std::vector<std::string>& keys) {
  const auto challenge = exchange_line(link, kNodeGreetingWords, kLoginLineBytesMax);
  if (!challenge) return silence();
  if (challenge->starts_with("-DENIED") || challenge->starts_with("-ERR max number"))
    return silence();
  if (challenge->starts_with('+') && !challenge->starts_with("+" + member.id))
    return silence();  // The member has lost its directory, and so has a new id.
  if (!challenge->starts_with('+'))
    return refusal_by_member("it needs version 0.7.0, cluster-secret-file and keep-settings yes");
  const NodeProofs proofs(keys, Bytes(*challenge).substr(1));
  const auto proof = exchange_line(link, proofs.request, kLoginLineBytesMax);
  if (!proof) return silence();
  if (!proofs.accept(*proof)) return refusal_by_member("it has another cluster-secret-file");
  return {MemberAnswer::Kind::kAccepts};
}

}  // namespace

MemberAnswer ask_member(Server& server, const PeerView& member, Bytes request, Bytes argument,
                        const std::function<bool()>& gives_up) {
  BlockingLink link([&] {
    const FailoverGroup::View view = server.cluster.group->view();
    const PeerView* const now = view->peer_with(member.id);
    return gives_up() || now == nullptr || !now->is_reachable;
  });
  if (link.open(way_to_member(server, member), member.ip) != BlockingLink::Opening::kDone)
    return silence();
  MemberAnswer login = log_in_at_member(link, member, server.cluster.cluster->secret()->keys());
  if (!login.accepts()) return login;
  const Bytes words[] = {"REPLCONF", request, argument};
  const std::optional<std::string> line = exchange_line(link, words, kAnswerBytesMax);
  if (!line) return silence();
  if (line->starts_with('+')) return {MemberAnswer::Kind::kAccepts, line->substr(1)};
  return refusal_by_member(Bytes(*line).substr(line->find(' ') + 1));
}

}  // namespace cobnut
