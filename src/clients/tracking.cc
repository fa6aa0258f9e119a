#include "clients/tracking.h"

#include <algorithm>
#include <iterator>
#include <list>
#include <utility>

#include "acl/user.h"
#include "clients/session.h"
#include "command_api/changes/effects.h"
#include "resp/reply_text.h"

namespace cobnut {
namespace {

constexpr Bytes kInvalidateChannel = "__redis__:invalidate";  // for RESP2, which has no pushes

// Set while a command posts invalidations before it has ended. It points to the command's client.
thread_local const ClientInfo* unanswered_client = nullptr;

// The memory of the keys in all tables of the process.
constinit std::atomic<size_t> tracked_key_bytes{0};

size_t tracked_bytes_of(Bytes key) { return 112 + key.size(); }

// For CLIENT LIST.
void show_tracking(ClientInfo& info, const TrackingMode* mode) {
  const bool redirects = mode != nullptr && mode->redirect != nullptr;
  info.tracked.store(mode != nullptr, std::memory_order_relaxed);
  info.tracked_by_prefix.store(mode != nullptr && mode->broadcast, std::memory_order_relaxed);
  info.redirect_broken.store(false, std::memory_order_relaxed);
  info.redirect.store(mode == nullptr ? -1
                      : redirects     ? static_cast<int64_t>(mode->redirect->id)
                                      : 0,
                      std::memory_order_relaxed);
}

// The name of a key is often a secret, such as the token of a session.
bool may_be_notified_of(const acl::User& user, Bytes key) {
  return user.any_selector(
      [&](const acl::Selector& rights) { return rights.allows_key(key, acl::kReads); });
}

// Calls f(Bytes) for each key of the ordered map that `name` begins with. The last key that is not
// greater than the name is such a prefix, or it shows how long the next one can be at most.
template <typename Map, typename F>
void for_each_prefix(const Map& prefixes, Bytes name, F f) {
  for (auto at = prefixes.upper_bound(name); at != prefixes.begin();
       at = prefixes.upper_bound(name)) {
    const Bytes before = std::prev(at)->first;
    auto common = static_cast<size_t>(std::ranges::mismatch(before, name).in1 - before.begin());
    if (common == before.size()) {
      f(before);
      if (common-- == 0) return;
    }
    name = name.substr(0, common);
  }
}

}  // namespace

// ---- messages

// The invalidations that a connection gets, while they are in its loop's mailbox. No mutex is
// taken after this one.
struct Tracking::Pending {
  static constexpr uint64_t kNoFence = UINT64_MAX;

  void set_fence() {
    const MutexLock guard(mutex);
    fence = std::min(fence, posted);
  }

  void clear_fence() {
    const MutexLock guard(mutex);
    fence = kNoFence;
    began = posted;
  }

  // Only the connection's loop uses these two.
  bool repeats = false;  // see repeat_after_reply()
  uint64_t began = 0;    // the last number from before the deferred command
  Mutex mutex;
  std::list<Invalidation*> unsent GUARDED_BY(mutex);  // in the order of the mailbox
  uint64_t posted GUARDED_BY(mutex) = 0;              // numbers the messages
  uint64_t fence GUARDED_BY(mutex) = kNoFence;  // the last number that may precede a deferred reply
};

// Keys that a client has to forget, on their way to the loop of who is told.
class Tracking::Invalidation final : public Message {
 public:
  // Where the message goes if it is posted during a deferred command, and before its fence.
  enum class Place : uint8_t { kBeforeReply, kAfterReply, kAroundReply };

  // `names`: none for all keys; `apart`: each in a message of its own.
  Invalidation(Tracking& tracking, const Tracked& to, Names names, bool apart)
      : tracking_(tracking),
        client_(to.info),
        told_(receiver_of(to)),
        pending_(to.pending),
        names_(std::move(names)),
        is_redirected_(to.mode.redirect != nullptr),
        apart_(apart),
        bytes_(sizeof(Invalidation)) {
    for (const std::string& name : names_) bytes_ += sizeof(std::string) + name.size();
    tracking_.channels_.posted(bytes_);
  }

  // REQUIRES: Tracking::mutex_ is held, so that Pending::unsent has the order of the mailbox.
  void post(Place place) {
    place_ = place;
    {
      const MutexLock guard(pending_->mutex);
      pending_->unsent.push_back(this);
      number_ = ++pending_->posted;
      told_->alerts.fetch_or(ClientInfo::kInvalidated);
    }
    told_->loop->post(this);
  }

  void deliver() override {
    tracking_.channels_.delivered(bytes_);
    if (!is_sent_) {
      const bool precedes_fence = leave_pending();
      if (told_->session != nullptr) {
        send(*told_->session, precedes_fence);
      } else if (told_ != client_) {
        tracking_.redirect_broke(client_);
      }
    }
    delete this;
  }

  void send(Session& session, bool precedes_fence) {
    is_sent_ = true;
    const size_t each = apart_ ? 1 : names_.size();
    size_t at = 0;
    do {
      const size_t count = std::min(each, names_.size() - at);
      send_names(session, std::span(names_).subspan(at, count), place_at(session, precedes_fence));
      at += each;
    } while (at < names_.size());
  }

  uint64_t number() const { return number_; }

 private:
  // Returns true if the message was posted before the fence.
  bool leave_pending() {
    const MutexLock guard(pending_->mutex);
    ASSERT(pending_->unsent.front() == this);
    pending_->unsent.pop_front();
    return number_ <= pending_->fence;
  }

  Place place_at(const Session& session, bool precedes_fence) const {
    if (!session.keeps_pushes()) return Place::kBeforeReply;
    if (pending_->repeats) return Place::kAroundReply;
    if (!precedes_fence) return Place::kAfterReply;
    return number_ <= pending_->began ? Place::kBeforeReply : place_;
  }

  void send_names(Session& session, std::span<const std::string> names, Place place) const {
    const int resp = session.client.resp;
    if (resp == 2 && !(is_redirected_ && session.subscribed())) return;  // it can't be told
    const std::string text = reply_text(resp, [&](Reply& reply) {
      if (resp == 2) {
        reply.array(3);
        reply.bulk("message");
        reply.bulk(kInvalidateChannel);
      } else {
        reply.push(2);
        reply.bulk("invalidate");
      }
      if (names.empty()) return reply.null();
      reply.array(names.size());
      for (const std::string& name : names) reply.bulk(name);
    });
    if (place != Place::kAfterReply) session.push_before_reply(text);
    if (place != Place::kBeforeReply) session.push(text);
  }

  Tracking& tracking_;
  const std::shared_ptr<ClientInfo> client_, told_;
  const std::shared_ptr<Pending> pending_;
  const Names names_;
  const bool is_redirected_;  // true also if the client has named itself
  const bool apart_;
  bool is_sent_ = false;
  Place place_ = Place::kBeforeReply;
  uint64_t number_ = 0;
  size_t bytes_;
};

// Tells a client that the connection to which it redirects has gone.
void Tracking::redirect_broke(const std::shared_ptr<ClientInfo>& client) {
  client->redirect_broken.store(true, std::memory_order_relaxed);
  client->loop->post_call([client] {
    Session* const session = client->session;
    if (session == nullptr || session->client.resp <= 2) return;
    session->push(reply_text(session->client.resp, [&](Reply& reply) {
      reply.push(2);
      reply.bulk("tracking-redir-broken");
      reply.integer(client->redirect.load(std::memory_order_relaxed));
    }));
  });
}

void Tracking::notify(uint64_t id, Names names, bool apart) {
  const auto found = tracked_.find(id);
  if (found == tracked_.end()) return;  // it has left, or is not tracked any more
  if (names.size() > kNamesMax) names.clear();
  const bool is_own = receiver_of(found->second).get() == unanswered_client;
  (new Invalidation(*this, found->second, std::move(names), apart))
      ->post(is_own ? Invalidation::Place::kAfterReply : Invalidation::Place::kBeforeReply);
}

// ---- the order of invalidations and replies (J4)

const std::shared_ptr<ClientInfo>& Tracking::receiver_of(const Tracked& tracked) {
  return tracked.mode.redirect != nullptr ? tracked.mode.redirect : tracked.info;
}

std::shared_ptr<Tracking::Pending> Tracking::add_receiver(ClientInfo& client) {
  Receiver& receiver = receivers_[client.id];
  if (receiver.clients++ == 0) receiver.pending = std::make_shared<Pending>();
  client.gets_invalidations.store(true, std::memory_order_relaxed);
  return receiver.pending;
}

void Tracking::remove_receiver(ClientInfo& client) {
  const auto found = receivers_.find(client.id);
  ASSERT(found != receivers_.end());
  if (--found->second.clients > 0) return;
  receivers_.erase(found);
  client.gets_invalidations.store(false, std::memory_order_relaxed);
}

// Returns nullptr if the client gets no invalidations.
std::shared_ptr<Tracking::Pending> Tracking::pending_of(const ClientInfo& client) {
  if (!client.gets_invalidations.load(std::memory_order_relaxed)) return nullptr;
  const MutexLock guard(mutex_);
  const auto found = receivers_.find(client.id);
  return found == receivers_.end() ? nullptr : found->second.pending;
}

void Tracking::send_pending(Session& session) {
  session.info().alerts.fetch_and(static_cast<uint8_t>(~ClientInfo::kInvalidated));
  const std::shared_ptr<Pending> pending = pending_of(session.info());
  if (pending == nullptr) return;
  std::list<Invalidation*> unsent;
  {
    const MutexLock guard(pending->mutex);
    const uint64_t fence = session.keeps_pushes() ? pending->fence : Pending::kNoFence;
    const auto follows_reply = [fence](const Invalidation* each) { return each->number() > fence; };
    unsent.splice(unsent.end(), pending->unsent, pending->unsent.begin(),
                  std::ranges::find_if(pending->unsent, follows_reply));
    if (!pending->unsent.empty()) session.info().alerts.fetch_or(ClientInfo::kInvalidated);
  }
  for (Invalidation* message : unsent) message->send(session, true);
}

void Tracking::clear_fence(Session& session) {
  const std::shared_ptr<Pending> pending = pending_of(session.info());
  if (pending == nullptr) return;
  pending->clear_fence();
  pending->repeats = false;
}

void Tracking::repeat_after_reply(Session& session) {
  const std::shared_ptr<Pending> pending = pending_of(session.info());
  if (pending == nullptr) return;
  pending->clear_fence();
  pending->repeats = true;
}

void Tracking::set_fence(const ClientInfo& client) {
  const std::shared_ptr<Pending> pending = pending_of(client);
  if (pending != nullptr) pending->set_fence();
}

// The fence cannot serve here, because the command may still lock shards, and show later changes.
void Tracking::invalidate_now(Effects& effects, const ClientInfo* client) {
  unanswered_client = client;
  effects.invalidate_now();
  unanswered_client = nullptr;
}

// ---- the session's loop

void Tracking::prepare() {
  tables_ = std::vector<Table>(shards_.size());
  change_listeners_.set_tracker(*this);
}

void Tracking::start(Session& session, TrackingMode mode) {
  const uint64_t id = session.client.id;
  show_tracking(session.info(), &mode);
  using TrackedReads = Session::TrackedReads;
  constexpr TrackedReads kNotes[] = {TrackedReads::kAll, TrackedReads::kOptIn,
                                     TrackedReads::kOptOut};
  session.set_tracked_reads(mode.broadcast ? TrackedReads::kNone
                                           : kNotes[static_cast<size_t>(mode.choice)]);
  const MutexLock guard(mutex_);
  if (tracked_.empty()) period_.fetch_add(1);
  for (const std::string& prefix : mode.prefixes) {
    if (prefixes_[prefix].insert(id).second) session.info().held.add(tracking_prefix_bytes(prefix));
  }
  const auto [at, comes] = tracked_.try_emplace(id);
  Tracked tracked{session.info().shared_from_this(), std::move(mode), nullptr};
  tracked.pending = add_receiver(*receiver_of(tracked));
  if (!comes) remove_receiver(*receiver_of(at->second));
  at->second = std::move(tracked);
  if (!comes) return;
  clients_.fetch_add(1);
  change_listeners_.listen();
  const MutexLock ids_guard(ids_mutex_);
  tracked_ids_.insert(id);
}

void Tracking::stop(Session& session) {
  if (!session.info().tracked.load(std::memory_order_relaxed)) return;
  const uint64_t id = session.client.id;
  show_tracking(session.info(), nullptr);
  session.set_tracked_reads(Session::TrackedReads::kNone);
  const MutexLock guard(mutex_);
  const auto found = tracked_.find(id);
  for (const std::string& prefix : found->second.mode.prefixes) {
    const auto clients = prefixes_.find(prefix);
    clients->second.erase(id);
    session.info().held.release(tracking_prefix_bytes(prefix));
    if (clients->second.empty()) prefixes_.erase(clients);
  }
  remove_receiver(*receiver_of(found->second));
  tracked_.erase(found);
  clients_.fetch_sub(1);
  change_listeners_.stop_listening();
  const MutexLock ids_guard(ids_mutex_);
  tracked_ids_.erase(id);
}

std::optional<TrackingMode> Tracking::mode(const Session& session) {
  const MutexLock guard(mutex_);
  const auto found = tracked_.find(session.client.id);
  if (found == tracked_.end()) return std::nullopt;
  return found->second.mode;
}

// The message is about keys that the reply of the running command shows, so it follows that (J1).
void Tracking::notify_all(Session& session) {
  const MutexLock guard(mutex_);
  unanswered_client = &session.info();
  notify(session.client.id, {}, false);
  unanswered_client = nullptr;
}

// The caller holds no shard. So a deferred command may just have read what is invalidated (J1), or
// may yet read a later change (J4).
void Tracking::invalidate_all() {
  const MutexLock guard(mutex_);
  for (const auto& [id, tracked] : tracked_)
    (new Invalidation(*this, tracked, {}, false))->post(Invalidation::Place::kAroundReply);
}

size_t Tracking::prefixes() {
  const MutexLock guard(mutex_);
  return prefixes_.size();
}

// ---- who holds the shards

Tracking::Table& Tracking::table_of(const Key& key) {
  return tables_[shards_.index_of(key.position)];
}

void Tracking::drop_if_outdated(Table& table) {
  const uint64_t period = period_.load(std::memory_order_relaxed);
  if (table.period != period) clear(table);  // nobody of those who read these keys is left
  table.period = period;
}

void Tracking::clear(Table& table) {
  for (const auto& [name, ids] : table.readers) {
    readers_.fetch_sub(ids.size());
    tracked_key_bytes.fetch_sub(tracked_bytes_of(name), std::memory_order_relaxed);
  }
  keys_.fetch_sub(table.readers.size());
  table.readers.clear();
}

std::vector<uint64_t> Tracking::forget(const Key& key) {
  Table& table = table_of(key);
  const MutexLock guard(table.mutex);
  drop_if_outdated(table);
  return take_out(table, std::string(key.bytes));
}

std::vector<uint64_t> Tracking::take_out(Table& table, const std::string& name) {
  const auto found = table.readers.find(name);
  if (found == table.readers.end()) return {};
  std::vector<uint64_t> ids = std::move(found->second);
  tracked_key_bytes.fetch_sub(tracked_bytes_of(name), std::memory_order_relaxed);
  table.readers.erase(found);
  keys_.fetch_sub(1, std::memory_order_relaxed);
  readers_.fetch_sub(ids.size(), std::memory_order_relaxed);
  return ids;
}

void Tracking::tick(size_t shard) {
  Table& table = tables_[shard];
  if (on()) return make_room(table, {}, 1000);
  const MutexLock guard(table.mutex);
  clear(table);
}

bool Tracking::is_over_limit() const {
  const Options& options = options_.current();
  const auto limit = static_cast<size_t>(options.tracking_table_max_keys);
  return (limit > 0 && keys() > limit) ||
         (on() &&
          tracked_key_bytes.load(std::memory_order_relaxed) > room_beside_data(options.maxmemory));
}

void Tracking::make_room(Table& table, const std::set<Bytes>& stay, size_t drops_most) {
  std::vector<std::pair<std::string, std::vector<uint64_t>>> dropped;
  {
    const MutexLock guard(table.mutex);
    drop_if_outdated(table);
    for (auto at = table.readers.begin();
         at != table.readers.end() && dropped.size() < drops_most && is_over_limit();) {
      const std::string name = at++->first;
      if (!stay.contains(name)) dropped.emplace_back(name, take_out(table, name));
    }
  }
  for (const auto& [name, ids] : dropped) {
    const MutexLock guard(mutex_);
    for (const uint64_t id : ids) notify(id, {name}, true);
  }
}

void Tracking::on_changes(const Effects& effects) {
  if (!on()) return;
  const size_t next = effects.changes().empty() ? 0 : notify_changes(effects);
  note_reads(effects, next, effects.changes().size());
  if (effects.reads().empty() || !is_over_limit()) return;
  std::set<Bytes> just_read;  // these stay, since their replies may not be on their way yet (J1)
  for (const Effects::Read& read : effects.reads()) just_read.insert(read.key.bytes);
  const auto make_room_in = [&](const Shard* shard) {
    make_room(tables_[shard->lock.id()], just_read, 16 * just_read.size());
  };
  std::ranges::for_each(effects.shards(), make_room_in);
  std::ranges::for_each(effects.shared_shards(), make_room_in);
}

// Notes the reads from the `next` one on that came before this change. Returns the next one then.
size_t Tracking::note_reads(const Effects& effects, size_t next, size_t change) {
  const std::span<const Effects::Read> reads = effects.reads();
  const size_t place = effects.part_begin().changes + change;
  for (; next < reads.size() && reads[next].changes_before <= place; next++) {
    const auto& [changes_before, id, key] = reads[next];
    Table& table = table_of(key);
    const MutexLock guard(table.mutex);
    drop_if_outdated(table);
    const auto [at, is_new] = table.readers.try_emplace(std::string(key.bytes));
    if (is_new) {
      keys_.fetch_add(1, std::memory_order_relaxed);
      tracked_key_bytes.fetch_add(tracked_bytes_of(key.bytes), std::memory_order_relaxed);
    }
    add_reader(at->second, id);
  }
  return next;
}

void Tracking::add_reader(std::vector<uint64_t>& ids, uint64_t id) {
  constexpr size_t kCheckedLeast = 16;  // a shorter list grows without taking ids_mutex_
  if (std::ranges::binary_search(ids, id)) return;
  if (ids.size() >= kCheckedLeast && ids.size() == ids.capacity()) drop_departed(ids);
  ids.insert(std::ranges::upper_bound(ids, id), id);
  readers_.fetch_add(1, std::memory_order_relaxed);
}

// Leaves the list at most half full, so that the walk costs each new reader a constant time.
void Tracking::drop_departed(std::vector<uint64_t>& ids) {
  const MutexLock guard(ids_mutex_);
  size_t kept = 0;
  for (const uint64_t id : ids) {
    if (tracked_ids_.contains(id)) ids[kept++] = id;
  }
  readers_.fetch_sub(ids.size() - kept, std::memory_order_relaxed);
  ids.resize(kept);
  ids.reserve(2 * ids.size());
}

// Returns the first read that is still to be noted.
size_t Tracking::notify_changes(const Effects& effects) {
  const MutexLock guard(mutex_);
  if (std::ranges::any_of(effects.changes(), &Effects::Change::is_whole)) {
    notify_everybody();
    return 0;
  }
  std::map<uint64_t, Names> readers;  // what each has to be told
  size_t next = 0;
  for (size_t i = 0; i < effects.changes().size(); i++) {
    const Effects::Change& change = effects.changes()[i];
    if (change.kind == Mutation::Kind::kNotice) continue;
    next = note_reads(effects, next, i);
    for (const uint64_t id : forget(change.key)) {
      if (reads(id) && wants(id, change.by)) readers[id].emplace_back(change.key.bytes);
    }
  }
  for (auto& [id, names] : readers) notify(id, std::move(names), true);
  if (!prefixes_.empty()) notify_by_prefixes(effects);
  return next;
}

// All shards are held: a database was flushed, or another one is in its place.
void Tracking::notify_everybody() {
  for (Table& table : tables_) {
    const MutexLock guard(table.mutex);
    clear(table);
  }
  for (const auto& [id, tracked] : tracked_) notify(id, {}, false);
}

void Tracking::notify_by_prefixes(const Effects& effects) {
  std::map<Bytes, std::vector<const Effects::Change*>> changes_by_prefix;
  for (const Effects::Change& change : effects.changes()) {
    if (change.kind == Mutation::Kind::kNotice) continue;
    for_each_prefix(prefixes_, change.key.bytes,
                    [&](Bytes prefix) { changes_by_prefix[prefix].push_back(&change); });
  }
  for (const auto& [prefix, changes] : changes_by_prefix) {
    for (const uint64_t id : prefixes_.find(prefix)->second) {
      const acl::UserPointer user = user_of_(*tracked_.at(id).info);
      std::set<Bytes> names;
      for (const Effects::Change* change : changes)
        if (wants(id, change->by) && may_be_notified_of(*user, change->key.bytes))
          names.insert(change->key.bytes);
      if (!names.empty()) notify(id, Names(names.begin(), names.end()), false);
    }
  }
}

// With BCAST a client is told by prefixes alone, whatever it has read before.
bool Tracking::reads(uint64_t id) const {
  const auto found = tracked_.find(id);
  return found != tracked_.end() && !found->second.mode.broadcast;
}

// NOLOOP: nobody who has made the change.
bool Tracking::wants(uint64_t id, uint64_t changed_by) const {
  if (id != changed_by) return true;
  const auto found = tracked_.find(id);
  return found != tracked_.end() && !found->second.mode.no_loop;
}

}  // namespace cobnut
