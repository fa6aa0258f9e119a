#include "settings/sharing.h"

#include <algorithm>

#include "base/clock.h"
#include "base/format.h"
#include "base/log.h"
#include "base/numbers.h"
#include "base/quoting.h"
#include "base/random.h"
#include "base/text.h"
#include "peer/blocking_link.h"
#include "server_state/cluster.h"
#include "server_state/cluster_secret.h"
#include "server_state/node_login.h"

namespace cobnut {
namespace {

// How long to wait before sending settings again, after a success and after a failure. The cluster
// bus may take 250 ms to report a member's new version, so a shorter pause would resend needlessly.
constexpr int64_t kSharingPauseMs = 300, kSharingRetryMs = 1000;

std::string address_of_member(const PeerView& member) {
  return formatted("{}:{}", printable(member.host),
                   member.port != 0 ? member.port : member.tls_port);
}

std::vector<PeerView> reachable_members(const GroupView& view) {
  std::vector<PeerView> members = view.peers;
  std::erase_if(members, [](const PeerView& peer) {
    return peer.is_myself || !peer.is_member || !peer.is_reachable;
  });
  return members;
}

// Returns the first version of the next epoch. Its random id has 63 bits to fit an int64_t.
SettingsVersion first_version_after(uint64_t epoch) { return {epoch + 1, 0, secure_random() >> 1}; }

bool has_other_version(const PeerView& member) {
  return std::ranges::count(member.differences, kSharedSettings) > 0;
}

// ---- One request to another member

struct MemberAnswer {
  enum class Kind : uint8_t { kAccepts, kRefuses, kSilent } kind;
  std::string text;  // the reply without its leading +, or else why the request failed

  bool accepts() const { return kind == Kind::kAccepts; }
};

// The timeout of a request. The wait ends sooner if the cluster bus finds the member unreachable.
constexpr int64_t kMemberPatienceMs = 5000;
constexpr size_t kLoginLineBytesMax = 8192;
// A reply holds the settings in quotes, and escaping may turn each byte into four.
constexpr size_t kAnswerBytesMax = 4 * kKeptSettingsBytesMax;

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

Login own_login(Server& server) {
  const OptionsReadGuard reads(server.options, PublishedOptions::Other::kSettings);
  return login_at_nodes(server.options.current());
}

// Proves the group's secret or password to `member`, and checks the member's proof. The challenge
// must have the member's node id, so the proof cannot be relayed to another node.
MemberAnswer log_in_at_member(Server& server, BlockingLink& link, const PeerView& member) {
  const auto line = exchange_line(link, kNodeGreetingWords, kLoginLineBytesMax);
  if (!line || line->starts_with("-DENIED") || line->starts_with("-ERR max number"))
    return silence();
  const std::optional<NodeChallenge> challenge = NodeChallenge::of(*line);
  if (challenge && challenge->node_id() != member.id)
    return silence();  // The member has lost its data directory, and so has a new node id.
  const ClusterSecret& secret = *server.cluster.cluster->secret();
  const std::vector<std::string> keys = secret.keys();
  const bool uses_secret = challenge && challenge->has_secret && !keys.empty();
  if (!uses_secret && secret.is_required()) return refusal_by_member(kPeerLacksSecret);
  if (!uses_secret && (!challenge || member.needs_plain_password))
    return refusal_by_member("it needs an upgrade, or cluster-secret-file and keep-settings yes");
  const NodeProofs proofs = uses_secret ? NodeProofs(keys, challenge->text)
                                        : NodeProofs(own_login(server), challenge->text);
  const auto proof = exchange_line(link, proofs.request, kLoginLineBytesMax);
  if (!proof) return silence();
  if (proofs.accept(*proof)) return {MemberAnswer::Kind::kAccepts};
  return refusal_by_member(uses_secret ? "it has another cluster-secret-file"
                                       : "it refuses the login of masteruser and masterauth");
}

// Blocks until the member has answered, or `gives_up` returns true.
MemberAnswer ask_member(Server& server, const PeerView& member, Bytes request, Bytes argument,
                        const std::function<bool()>& gives_up) {
  BlockingLink link([&] {
    const FailoverGroup::View view = server.cluster.group->view();
    const PeerView* const now = view->peer_with(member.id);
    return gives_up() || now == nullptr || !now->is_reachable;
  });
  if (link.open(way_to_member(server, member), member.ip) != BlockingLink::Opening::kDone)
    return silence();
  MemberAnswer login = log_in_at_member(server, link, member);
  if (!login.accepts()) return login;
  const Bytes words[] = {"REPLCONF", request, argument};
  const std::optional<std::string> line = exchange_line(link, words, kAnswerBytesMax);
  if (!line) return silence();
  if (line->starts_with('+')) return {MemberAnswer::Kind::kAccepts, line->substr(1)};
  return refusal_by_member(Bytes(*line).substr(line->find(' ') + 1));
}

}  // namespace

// ---- The master

Status Sharing::check_role(const GroupView& view) const {
  const PeerView* const master = view.master_peer();
  if (master != nullptr && !master->is_myself) {
    return Error{"READONLY the group shares this setting: change it at the master, " +
                 address_of_member(*master)};
  }
  if (master == nullptr || !server_.leads(monotonic_clock_ms()) || server_.hands_over())
    return Error{"MASTERDOWN the group shares this setting, and has no master now"};
  return Ok{};
}

Status Sharing::lead() {
  const FailoverGroup::View view = server_.cluster.group->view();
  const Term term{server_.replication.role_epoch.load(), view->epoch};
  RETURN_IF_ERROR(check_role(*view));
  if (term_ == term) return Ok{};
  RETURN_IF_ERROR(begin_epoch(*view));
  term_ = term;
  return Ok{};
}

// A new master fetches the settings of a majority of the members, and adopts the newest. Each
// acknowledged change was saved by a majority, so none is lost. Settings whose version has epoch 0
// were never shared in a group, so another member's are ignored.
Status Sharing::begin_epoch(const GroupView& view) {
  KeptSettings newest = ledger_.kept().shared_part();
  size_t answers = 1;
  std::string obstacle = "a member does not answer";
  for (const PeerView& member : reachable_members(view)) {
    Result<KeptSettings> its = get(member);
    if (!its.ok()) {
      obstacle = address_of_member(member) + ": " + its.error();
      continue;
    }
    answers++;
    if (its->version.epoch > 0 && its->version > newest.version) newest = std::move(*its);
  }
  if (newest.version.epoch == 0 && answers < view.members)
    return Error{"ERR settings are shared only once every member supports that; " + obstacle};
  if (answers < view.majority)
    return Error{"TRYAGAIN most members do not tell their settings; " + obstacle};
  newest.version = first_version_after(newest.version.epoch);
  RETURN_IF_ERROR(ledger_.receive(newest));
  silent_.clear();
  if (spread(view).ok()) return Ok{};
  return Error{"TRYAGAIN most members do not save the group's settings"};
}

Status Sharing::change(KeptSettings next, const SettingValues& changes, uint64_t asking_id) {
  const FailoverGroup::View view = server_.cluster.group->view();
  RETURN_IF_ERROR(check_at_members(*view, next));
  RETURN_IF_ERROR(check_role(*server_.cluster.group->view()));
  RETURN_IF_ERROR(ledger_.commit(std::move(next), changes, asking_id));
  return spread(*view);
}

Status Sharing::check_at_members(const GroupView& view, const KeptSettings& next) {
  const KeptSettings before = ledger_.kept();
  KeptSettings proposed = ledger_.shared_part(next);
  std::erase_if(proposed.entries, [&](const auto& named) {
    const auto known = before.entries.find(named.first);
    return known != before.entries.end() && known->second.is_same_change(named.second);
  });
  const std::string text = proposed.text();
  size_t answers = 1;
  silent_.clear();
  for (const PeerView& member : reachable_members(view)) {
    const MemberAnswer answer = ask_member(server_, member, kCheckSettings, text, gives_up_);
    if (answer.kind == MemberAnswer::Kind::kRefuses)
      return Error{"ERR the member " + address_of_member(member) + " refuses: " + answer.text};
    if (!answer.accepts()) silent_.insert(member.id);
    answers += answer.accepts();
  }
  if (answers >= view.majority) return Ok{};
  return Error{"NOREPLICAS most members of the group do not answer, so nothing was changed"};
}

// Sends the group-wide settings to the other members. Succeeds if a majority has saved them while
// this master still holds its lease. The next master reads from a majority after that lease has
// ended. Any two majorities share a member, so the next master finds these settings.
Status Sharing::spread(const GroupView& view) {
  const std::string text = ledger_.kept().shared_part().text();
  size_t copies = 1;
  for (const PeerView& member : reachable_members(view))
    copies += !silent_.contains(member.id) && put(member, text);
  if (copies >= view.majority && check_role(*server_.cluster.group->view()).ok()) return Ok{};
  return Error{"INDETERMINATE the setting is changed here, but the next master may lack it"};
}

// Sends the settings `text` to `member`. Returns true if it has saved this master's version.
bool Sharing::put(const PeerView& member, const std::string& text) {
  const MemberAnswer answer = ask_member(server_, member, kPutSettings, text, gives_up_);
  const auto version = answer.accepts() ? SettingsVersion::of(answer.text) : std::nullopt;
  if (version && *version > ledger_.version())
    highest_epoch_ = std::max(highest_epoch_, version->epoch);
  return version == ledger_.version();
}

Result<KeptSettings> Sharing::get(const PeerView& member) {
  const MemberAnswer answer = ask_member(server_, member, kGetSettings, "?", gives_up_);
  if (!answer.accepts()) return Error{answer.text};
  const std::optional<std::vector<std::string>> words = split_quoted(answer.text);
  if (!words || words->size() != 1) return Error{"its reply is malformed"};
  return KeptSettings::of(words->front());
}

// ---- Upkeep

void Sharing::tick() {
  const FailoverGroup::View view = server_.cluster.group->view();
  if (!view->is_master()) {
    if (monotonic_clock_ms() >= next_try_ms_) catch_up(*view);
  } else if (check_role(*view).ok()) {
    const bool is_new_term = logged_obstacle_.empty() &&
                             term_ != Term{server_.replication.role_epoch.load(), view->epoch};
    if (is_new_term || monotonic_clock_ms() >= next_try_ms_) tick_as_master(*view);
  }
}

// Sends this master's settings to each member whose version differs. A member may already have a
// higher version, from a failed master or another group. This master then begins a higher epoch, so
// that its own settings win.
void Sharing::tick_as_master(const GroupView& view) {
  if (const Status leads = lead(); !leads.ok()) {
    const std::string obstacle = cause_in_reply(leads.error());
    if (std::exchange(logged_obstacle_, obstacle) != obstacle)
      log::info("config", "shared settings cannot change: {}", obstacle);
    next_try_ms_ = monotonic_clock_ms() + kSharingRetryMs;
    return;
  }
  logged_obstacle_.clear();
  const SettingsVersion before = ledger_.version();
  if (const SettingValues edited = ledger_.edited_shared(); !edited.empty())
    static_cast<void>(ledger_.commit(ledger_.with_changes(edited, {}), {}, 0));
  if (const uint64_t epoch = std::exchange(highest_epoch_, 0); epoch >= before.epoch) {
    KeptSettings own = ledger_.kept();
    own.version = first_version_after(epoch);
    static_cast<void>(ledger_.receive(own));
  }
  for (const PeerView& member : reachable_members(view)) {
    if (!has_other_version(member) && ledger_.version() == before) continue;
    const bool has_saved = put(member, ledger_.kept().shared_part().text());
    next_try_ms_ = monotonic_clock_ms() + (has_saved ? kSharingPauseMs : kSharingRetryMs);
  }
}

// On a replica, fetches newer settings from the master. While there is no master, it fetches from
// any member, so that the winner of the election already has the newest settings.
void Sharing::catch_up(const GroupView& view) {
  for (const PeerView& member : reachable_members(view)) {
    if (!has_other_version(member) || (view.master && member.id != view.master_peer()->id))
      continue;
    Result<KeptSettings> its = get(member);
    if (its.ok() && its->version.epoch > 0 && its->version > ledger_.version())
      static_cast<void>(ledger_.receive(*its));
    next_try_ms_ = monotonic_clock_ms() + kSharingPauseMs;
  }
}

// ---- The requests of other members

Status Sharing::answer_check(Bytes text) const {
  Result<KeptSettings> proposed = KeptSettings::of(text);
  return proposed.ok() ? ledger_.check(*proposed) : Error{"ERR " + proposed.error()};
}

// Asks the members for this version or a later one, and the master first.
void Sharing::fetch(const SettingsVersion& wanted) {
  const FailoverGroup::View view = server_.cluster.group->view();
  std::vector<PeerView> members = reachable_members(*view);
  std::ranges::partition(members, [&](const PeerView& member) {
    return view->master && member.id == view->master_peer()->id;
  });
  for (const PeerView& member : members) {
    Result<KeptSettings> its = get(member);
    if (its.ok() && its->version.epoch > 0 && its->version >= wanted)
      return static_cast<void>(ledger_.receive(*its));
  }
}

// Applications may know the members' password. So without the secret a request only announces a
// version. Otherwise it would get around enable-protected-configs, and the rules of that user.
Result<SettingsVersion> Sharing::answer_put(Bytes text, bool has_proved_secret) {
  Result<KeptSettings> shared = KeptSettings::of(text);
  if (!shared.ok()) return Error{"ERR " + shared.error()};
  if (!has_proved_secret && shared->version > ledger_.version()) fetch(shared->version);
  if (has_proved_secret && shared->version > ledger_.version())
    RETURN_IF_ERROR(ledger_.receive(*shared));
  if (!ledger_.is_saved()) return Error{"ERR the settings cannot be saved"};
  return ledger_.version();
}

}  // namespace cobnut
