// PostgreSQL's stream of changes, whose thread serves all subscribers of one address. README.md has
// the rules P1 to P9.
#ifdef COBNUT_HAS_POSTGRES

#include <algorithm>
#include <map>

#include "base/backoff.h"
#include "base/format.h"
#include "base/random.h"
#include "store_program/follow/followed_tables.h"
#include "store_program/follow/open_transactions.h"
#include "store_program/follow/prerequisites.h"
#include "store_program/follow/replication_connection.h"
#include "store_program/follow/shared_stream.h"
#include "store_program/follow/streams.h"
#include "store_program/follow/xid_snapshot.h"
#include "store_program/hex.h"
#include "store_program/serving.h"
#include "store_program/sql/postgres_slots.h"

namespace cobnut::store_program {
namespace {

constexpr int64_t kIdleWaitUs = 250'000;
constexpr uint64_t kBurstFramesMin = 12, kFloodFramesMin = 64;
constexpr int64_t kBurstGatherUs = 400, kFloodGatherUs = 2'000;
constexpr int64_t kAbandonMsMax = 1'000;
constexpr int64_t kLockedPauseMs = 100;    // before a locked table is inspected again
constexpr int64_t kCancelGraceMs = 1'000;  // for the error of a statement that has timed out
// A connection is renewed this long after its last wide message, and at most once in each pause.
constexpr int64_t kRenewalDelayMs = 2'000, kRenewalPauseMs = 30'000, kRenewalMsMax = 2'000;
constexpr size_t kAwaitedMarkersMax = 100'000;
constexpr Bytes kLockTimeoutSqlstate = "55P03";
constexpr Bytes kAwaitedBySlot = "each open transaction that has written, in any database";

// Our commits flush the WAL, and wait for no standby.
constexpr char kCommitLocallySql[] = "SELECT set_config('synchronous_commit', 'local', true)";

// Converts keys and names from the database's encoding to UTF-8. PostgreSQL is asked once for each
// character, because the tables of iconv differ from those with which it converts loads.
class TextConverter {
 public:
  // The connection is idle during each call of append().
  TextConverter(const Settings& settings, PostgresConnection& connection, const char* encoding)
      : settings_(settings), connection_(connection), encoding_(pg_char_to_encoding(encoding)) {}

  // A character without an equivalent stays as it is, since no load can name its key.
  // False: the database has not answered.
  // In each encoding of a database, ASCII stands for itself, and the first byte gives the length.
  bool append(Bytes text, std::string& utf8) {
    while (!text.empty()) {
      const Bytes character = text.substr(0, PQmblen(text.data(), encoding_));
      text.remove_prefix(character.size());
      if (static_cast<uint8_t>(character[0]) < 0x80) {
        utf8 += character;
        continue;
      }
      auto known = characters_.find(character);
      if (known == characters_.end()) {
        const size_t reply = connection_.send_once(
            "SELECT convert_from(decode($1, 'hex'), getdatabaseencoding())", {to_hex(character)});
        const MaybeFailure failure =
            connection_.finish(monotonic_clock_ms() + settings_.timeout_ms);
        if (failure && failure->cause != Failure::kRefused) return false;
        known = characters_.emplace(character, failure ? character : connection_.text(reply)).first;
      }
      utf8 += known->second;
    }
    return true;
  }

 private:
  const Settings& settings_;
  PostgresConnection& connection_;
  const int encoding_;
  std::map<std::string, std::string, std::less<>> characters_;
};

// A failure that a method returns ends the stream. One that a member keeps ends only that member.
class PostgresStream {
 public:
  PostgresStream(Settings settings, Subscribers& subscribers)
      : settings_(std::move(settings)),
        subscribers_(subscribers),
        queries_(settings_),
        replication_(std::make_unique<ReplicationConnection>(settings_)) {
    queries_.give_up_with(subscribers.wake_fd());
    replication_->give_up_with(subscribers.wake_fd());
  }

  Failure run() {
    if (auto failure = queries_.open()) return *failure;
    for (;;) {
      if (auto failure = wait()) return *failure;
      if (auto failure = admit_one()) return *failure;
      if (slot_) {
        if (auto failure = send_marker()) return *failure;
        if (auto failure = replication_->read(reader_)) return *failure;
        if (auto failure = report_visible()) return *failure;
        if (slot_->is_bypassed()) return another_server();
      }
      if (auto failure = answer_members()) return *failure;
      if (is_renewal_due()) renew_connection();
    }
  }

 private:
  // A member goes through these at its start, and again after each harmful change of the schema.
  enum class Phase : uint8_t {
    kNew,
    kAwaitsEarlier,  // P2
    kAwaitsMarker,   // P8
    kFollows,
  };
  struct Member {
    std::shared_ptr<Feed> feed;
    std::unique_ptr<FollowedTables> tables;
    Phase phase = Phase::kNew;
    bool is_accepted = false;
    int64_t deadline_ms = 0;    // until it follows
    int64_t inspect_at_ms = 0;  // while it is new

    // The reader has had all rows of these tables, except those of the `earlier` transactions. That
    // holds while the publication stays as it is.
    std::set<uint32_t> read_tables, earlier;
    std::string publication;

    bool has_ping = false;
    std::string marker;         // that has been sent for it
    bool answers_ping = false;  // the marker is younger than the PING
    MaybeFailure failure;

    bool wants_marker() const {
      return marker.empty() &&
             (phase == Phase::kAwaitsMarker || (phase == Phase::kFollows && has_ping));
    }
  };

  static Failure another_server() {
    return unavailable("the address leads to a server that does not have the stream's slot");
  }

  static Failure not_ready(const Settings& settings, Bytes awaited, Bytes writer = "") {
    return unavailable(formatted(
        "the stream was not ready within {} ms; it waits for {}{}", settings.timeout_ms, awaited,
        writer.empty() ? "" : "; the oldest transaction: " + std::string(writer)));
  }

  Failure not_ready(const Member& member) {
    const Settings& settings = member.feed->settings();
    if (member.phase == Phase::kAwaitsEarlier) {
      return not_ready(settings, "each open transaction that has written to a followed table",
                       describe_oldest_writer(queries_, next_deadline_ms(), member.earlier));
    }
    // A member that was never inspected has waited for the slot.
    if (member.tables == nullptr) return not_ready(settings, kAwaitedBySlot);
    if (member.phase != Phase::kNew)
      return not_ready(settings, "the database to send earlier changes");
    return not_ready(
        settings, "a lock on a table",
        describe_oldest_locker(queries_, next_deadline_ms(), member.tables->named_oids()));
  }

  int64_t next_deadline_ms() const { return monotonic_clock_ms() + settings_.timeout_ms; }

  bool has_member(Phase phase) const {
    return std::ranges::any_of(members_,
                               [&](const auto& each) { return each.second.phase == phase; });
  }

  bool wants_marker() const {
    return std::ranges::any_of(members_,
                               [](const auto& each) { return each.second.wants_marker(); });
  }

  bool has_accepted_member() const {
    return std::ranges::any_of(members_, [](const auto& each) { return each.second.is_accepted; });
  }

  bool needs_snapshot() const { return reader_.has_commits() || has_member(Phase::kAwaitsEarlier); }

  bool can_roll_back() {
    queries_.send_rollback();
    return !queries_.finish(next_deadline_ms());
  }

  // ---- The start of a member

  // One member is inspected in each round, so that the others are served in between.
  MaybeFailure admit_one() {
    const auto next = next_new_member();
    if (next == members_.end() || next->second.inspect_at_ms > monotonic_clock_ms()) return {};
    Member& member = next->second;
    if (MaybeFailure failure = inspect(member)) {
      member.inspect_at_ms = monotonic_clock_ms() + kLockedPauseMs;
      if (queries_.sqlstate() != kLockTimeoutSqlstate) {
        member.failure = failure;
        if (member.is_accepted) member.failure->text = altered_table().text + "; " + failure->text;
      }
      return can_roll_back() ? MaybeFailure() : failure;
    }
    if (auto failure = slot_ ? MaybeFailure() : start()) return failure;
    return await_earlier(next->first, member);
  }

  // P2. An altered publication silences the stream before it is visible, and may lock nothing.
  MaybeFailure await_earlier(FollowerId id, Member& member) {
    const Fingerprint& fingerprint = member.tables->fingerprint();
    const bool is_republished = member.publication != fingerprint.publication();
    const bool is_in_doubt = is_republished && fingerprint.is_publication_in_doubt();
    if (is_in_doubt && member.is_accepted) {
      member.failure = altered_table();
      return {};
    }
    if (is_republished) member.read_tables.clear();
    member.publication = fingerprint.publication();
    member.feed->set_plan(std::make_shared<const LookupPlan>(member.tables->lookup_plan()));
    member.phase = Phase::kAwaitsEarlier;
    snapshot_pause_us_.reset();
    return find_writers(queries_, next_deadline_ms(), follow(id, member), is_in_doubt,
                        member.earlier);
  }

  // Returns the tables of which the reader may have skipped rows.
  std::set<uint32_t> follow(FollowerId id, Member& member) {
    reader_.follow(id, member.tables->relations());
    const std::set<uint32_t> before = std::exchange(member.read_tables, {});
    std::set<uint32_t> added;
    for (const auto& [oid, relation] : member.tables->relations()) {
      member.read_tables.insert(oid);
      if (!before.contains(oid)) added.insert(oid);
    }
    return added;
  }

  // P4. The reader goes on meanwhile, and a PING waits.
  static void begin_again(Member& member) {
    if (member.phase == Phase::kFollows)
      member.deadline_ms = monotonic_clock_ms() + member.feed->settings().timeout_ms;
    member.phase = Phase::kNew;
    member.marker.clear();
  }

  std::map<FollowerId, Member>::iterator next_new_member() {
    if (!has_member(Phase::kNew)) return members_.end();
    return std::ranges::min_element(members_, {}, [](const auto& each) {
      return each.second.phase == Phase::kNew ? each.second.inspect_at_ms : INT64_MAX;
    });
  }

  MaybeFailure inspect(Member& member) {
    member.tables = std::make_unique<FollowedTables>(member.feed->settings(), queries_);
    std::vector<std::string> missing_sql;
    if (auto failure = member.tables->inspect(next_deadline_ms() + kCancelGraceMs, missing_sql))
      return failure;
    if (missing_sql.empty()) return member.tables->fingerprint().check_distribution();
    std::string text = "the database needs the SQL that --check-config prints:";
    for (const std::string& line : missing_sql) text += " " + line;
    return misconfigured(text);
  }

  // ---- The start of the slot

  MaybeFailure start() {
    take_new_feeds();  // a member with a longer timeout may have come
    const int64_t deadline_ms = next_deadline_ms();
    if (auto failure = replication_->begin_session(silence_ms_max(settings_), deadline_ms))
      return failure;
    silence_ms_ = silence_ms_max(settings_);
    if (const char* encoding = replication_->encoding()) {
      converter_.emplace(settings_, queries_, encoding);
      reader_.convert_with(std::bind_front(&TextConverter::append, &*converter_));
    }
    if (auto failure = create_slot(deadline_ms)) return failure;
    // The two connections may have different servers.
    const size_t slot = queries_.send_once(kFindSlotSql, {replication_->name()});
    if (auto failure = queries_.finish(deadline_ms)) return failure;
    if (queries_.rows(slot) == 0) return another_server();
    slot_.emplace(replication_->name());
    return replication_->start(deadline_ms);
  }

  // A session that waits for a transaction does not notice that its connection has closed.
  MaybeFailure create_slot(int64_t deadline_ms) {
    MaybeFailure failure = replication_->create_slot(deadline_ms);
    if (!failure) return {};
    queries_.give_up_with(-1);
    queries_.send_once(
        "SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE application_name = $1",
        {replication_->name()});
    const int64_t now_ms = monotonic_clock_ms();
    const std::string writer = describe_oldest_writer(
        queries_, now_ms + std::min<int64_t>(kAbandonMsMax, settings_.timeout_ms / 4), {});
    return now_ms < deadline_ms ? failure : not_ready(settings_, kAwaitedBySlot, writer);
  }

  // ---- Wide rows

  bool is_renewal_due() const {
    const int64_t widened_at_ms = replication_->widened_at_ms();
    return widened_at_ms > 0 && !replication_->has_more() && reader_.is_between_transactions() &&
           monotonic_clock_ms() >= std::max(widened_at_ms + kRenewalDelayMs, next_renewal_ms_);
  }

  // Only the end of a connection frees libpq's buffer. The next one goes on from the same position,
  // so no member notices. If it cannot begin, as without a free slot, the old one stays.
  void renew_connection() {
    const int64_t now_ms = monotonic_clock_ms(), deadline_ms = now_ms + kRenewalMsMax;
    next_renewal_ms_ = now_ms + kRenewalPauseMs;
    auto next = std::make_unique<ReplicationConnection>(settings_);
    next->give_up_with(subscribers_.wake_fd());
    if (next->begin_session(silence_ms_, deadline_ms) ||
        next->copy_slot(*replication_, deadline_ms) || next->start(deadline_ms) ||
        slot_->is_bypassed())
      return;
    slot_.emplace(next->name());
    replication_ = std::move(next);
  }

  // ---- Waiting

  // PostgreSQL sends each row in a frame of its own. So after a report or many frames, the next
  // ones gather for a while, and share one wake-up and one snapshot. A PING ends that at once.
  int64_t next_gather_us() {
    const uint64_t frames = replication_->frames() - gathered_frames_;
    const bool is_busy = std::exchange(has_reported_, false) || frames >= kBurstFramesMin;
    const bool awaits_marker = reader_.awaited_markers() > 0;
    if (is_busy || awaits_marker) gathered_frames_ += frames;
    if (!is_busy || awaits_marker) return 0;
    return frames >= kFloodFramesMin ? kFloodGatherUs : kBurstGatherUs;
  }

  int64_t next_wait_us(int64_t gather_us) {
    if ((slot_ && replication_->has_more()) || wants_marker()) return 0;
    if (gather_us > 0) return gather_us;
    const int64_t us = needs_snapshot() ? snapshot_pause_us_.next() : kIdleWaitUs;
    const auto next = next_new_member();
    if (next == members_.end()) return us;
    return std::clamp<int64_t>((next->second.inspect_at_ms - monotonic_clock_ms()) * 1'000, 0, us);
  }

  MaybeFailure wait() {
    const int64_t gather_us = next_gather_us();
    pollfd sockets[] = {{subscribers_.wake_fd(), POLLIN | POLLRDHUP, 0},
                        {queries_.socket(), POLLRDHUP, 0},
                        {gather_us > 0 ? -1 : replication_->socket(), POLLIN, 0}};
    static_assert(kIdleWaitUs < 1'000'000);
    const timespec limit{0, next_wait_us(gather_us) * 1'000};
    ppoll(sockets, std::size(sockets), &limit, nullptr);
    if ((sockets[0].revents & POLLRDHUP) != 0) return unavailable("all clients have left");
    if (sockets[0].revents != 0) take_new_feeds();
    // PostgreSQL's shutdown ends ordinary sessions, and then waits for the stream to end.
    if (sockets[1].revents != 0) return unavailable("the connection to the database has broken");
    if (reader_.awaited_markers() > kAwaitedMarkersMax)
      return unavailable("the stream is too far behind");
    if (reader_.awaited_markers() > 0 && sockets[2].revents == 0 &&
        monotonic_clock_ms() - replication_->heard_at_ms() > silence_ms_) {
      return unavailable(
          formatted("the database has sent nothing on the stream for {} ms", silence_ms_));
    }
    return {};
  }

  void take_new_feeds() {
    for (std::shared_ptr<Feed>& feed : subscribers_.take_new_feeds()) {
      settings_.timeout_ms = std::max(settings_.timeout_ms, feed->settings().timeout_ms);
      Member& member = members_[next_id_++];
      member.deadline_ms = feed->deadline_ms();
      member.feed = std::move(feed);
    }
    for (auto& [id, member] : members_) member.has_ping |= member.feed->take_ping();
  }

  // ---- The stream

  // P3, P4 and P6 take one transaction and one round trip for all members that have asked.
  MaybeFailure send_marker() {
    if (!wants_marker()) return {};
    const std::string marker = random_hex(16);
    queries_.send(kCommitLocallySql);
    const size_t standbys = queries_.send(kStandbyNamesSql);
    const size_t read_only = queries_.send("SHOW transaction_read_only");
    Fingerprint::prepare_checks(queries_);
    std::map<size_t, FollowerId> checks;  // by reply
    for (auto& [id, member] : members_) {
      if (member.wants_marker()) checks[member.tables->fingerprint().send_check()] = id;
    }
    queries_.send("SELECT pg_logical_emit_message(true, 'cobnut', $1::text)", {marker});
    if (auto failure = queries_.finish(next_deadline_ms())) {
      if (failure->ends_session() || !checks.contains(queries_.failed_reply())) return failure;
      members_.at(checks[queries_.failed_reply()]).failure = failure;
      return {};  // the others get their marker in the next round
    }
    if (auto failure = queries_.check_host(queries_.text(read_only) == "on")) return failure;
    if (auto failure = check_standby_names(queries_.text(standbys))) return failure;
    if (auto failure = replication_->confirm()) return failure;
    reader_.await_marker(marker);
    std::vector<FollowerId> changed;
    for (const auto& [reply, id] : checks) {
      Member& member = members_.at(id);
      member.answers_ping = member.has_ping;
      member.marker = marker;
      if (member.tables->fingerprint().has_changed(reply)) changed.push_back(id);
    }
    return review(changed);
  }

  MaybeFailure review(std::span<const FollowerId> changed) {
    for (const FollowerId id : changed) {
      Member& member = members_.at(id);
      if (auto failure = member.tables->review(next_deadline_ms() + kCancelGraceMs, reader_)) {
        if (!can_roll_back()) return failure;
        begin_again(member);
      } else {
        follow(id, member);
      }
    }
    return {};
  }

  // P1 and P2
  MaybeFailure report_visible() {
    if (!needs_snapshot()) return {};
    const size_t reply = queries_.send("SELECT pg_current_snapshot()");
    if (auto failure = queries_.finish(next_deadline_ms())) return failure;
    const std::optional<XidSnapshot> snapshot = parse_snapshot(queries_.text(reply));
    if (!snapshot) return unavailable("the database has sent a malformed snapshot");
    reader_.take_commits(*snapshot, [&](FollowerId id, const Changes& changes) {
      const Member& member = members_.at(id);
      if (member.is_accepted) member.feed->report(changes);
      has_reported_ = true;
    });
    for (auto& [id, member] : members_) {
      std::erase_if(member.earlier, [&](uint32_t xid) { return snapshot->shows(xid); });
      if (member.phase == Phase::kAwaitsEarlier && member.earlier.empty())
        member.phase = Phase::kAwaitsMarker;
    }
    snapshot_pause_us_.grow();
    if (has_reported_) snapshot_pause_us_.reset();
    return {};
  }

  MaybeFailure answer_members() {
    const bool has_served = has_accepted_member();
    for (auto& [id, member] : members_) {
      if (!member.failure) member.failure = answer(id, member);
      if (!member.failure) continue;
      member.feed->end(*member.failure, false);
      reader_.forget(id);
    }
    std::erase_if(members_, [](const auto& each) { return each.second.failure.has_value(); });
    if (!has_served || has_accepted_member()) return {};
    return unavailable("the stream has ended with the last map that it served");  // P8
  }

  // Returns the member's own failure. REQUIRES: report_visible() has followed the last read.
  MaybeFailure answer(FollowerId id, Member& member) {
    Feed& feed = *member.feed;
    if (feed.has_left()) return unavailable("the client has left");
    if (member.phase != Phase::kNew && reader_.take_missed_keys(id)) {
      member.read_tables.clear();
      begin_again(member);
    }
    if (!member.marker.empty() && !reader_.awaits_marker(member.marker)) pass_marker(member);
    feed.flush();
    if (member.phase == Phase::kFollows || monotonic_clock_ms() < member.deadline_ms) return {};
    return not_ready(member);
  }

  static void pass_marker(Member& member) {
    if (member.phase != Phase::kFollows) PostgresConnection::outdate_all_plans();  // P4
    if (!std::exchange(member.is_accepted, true)) {
      member.feed->accept();
    } else if (member.phase != Phase::kFollows) {
      Changes all;
      all.cover_all();
      member.feed->report(all);
    }
    if (member.answers_ping) {
      member.has_ping = false;
      member.feed->pong();
    }
    member.phase = Phase::kFollows;
    member.marker.clear();
  }

  // The first member's settings, with the longest timeout of all members.
  Settings settings_;
  Subscribers& subscribers_;
  PostgresConnection queries_;
  std::unique_ptr<ReplicationConnection> replication_;
  int64_t next_renewal_ms_ = 0;
  std::optional<LiveSlot> slot_;  // created when the first member has passed its inspection
  int64_t silence_ms_ = 0;        // PostgreSQL sends a keepalive after half of this time
  std::optional<TextConverter> converter_;
  PgoutputReader reader_;

  std::map<FollowerId, Member> members_;
  FollowerId next_id_ = 0;

  bool has_reported_ = false;  // since the last wait
  uint64_t gathered_frames_ = 0;
  Backoff snapshot_pause_us_{100, 10'000};  // It grows while a transaction stays invisible.
};

}  // namespace

Failure run_postgres_stream(const Settings& settings, Subscribers& subscribers) {
  return PostgresStream(settings, subscribers).run();
}

MaybeFailure check_postgres_stream(const Settings& settings,
                                   std::vector<std::string>& missing_sql) {
  PostgresConnection queries(settings);
  MaybeFailure failure = queries.open();
  const int64_t deadline_ms = monotonic_clock_ms() + settings.timeout_ms;
  FollowedTables tables(settings, queries);
  if (!failure) failure = tables.inspect(deadline_ms, missing_sql);
  if (!failure && missing_sql.empty()) {
    if (auto shards = tables.fingerprint().check_distribution()) warn_operator(shards->text);
    if (auto cause = warn_of_self_joins(queries, deadline_ms, settings, tables.relations())) {
      warn_operator("cannot look for self-joins: " + cause->text);
    }
    failure = ReplicationConnection(settings).begin_session(silence_ms_max(settings), deadline_ms);
  }
  return failure ? as_store_wide(*failure) : failure;
}

}  // namespace cobnut::store_program

#endif  // COBNUT_HAS_POSTGRES
