#include "archive/archive_switch.h"

#include <algorithm>
#include <utility>

#include "archive/owner/copy_mark.h"
#include "base/log.h"
#include "config/option_table.h"
#include "persist/aof/aof_manager.h"
#include "server_state/server.h"

namespace cobnut::archive {
namespace {

// An Archiver follows the options that CONFIG SET may change by itself.
bool name_same_archive(const Options& a, const Options& b) {
  return std::ranges::all_of(archive_rows(), [&](const Option& option) {
    return option.is_settable() || option_text(a, option) == option_text(b, option);
  });
}

// The server's own options may have better credentials than the restore had. The origin comes from
// the data, so a credentials file that only the origin names must not run a command.
BucketPlace place_to_watch(const Origin& origin, const Options& options) {
  if (!options.archive_url.empty() && options.archive_url == origin.url()) return place_of(options);
  BucketPlace place = origin.place;
  const std::string& file = place["credentials-file"];
  if (!file.empty() && file != options.archive_credentials_file) place["runs-commands"] = "no";
  return place;
}

}  // namespace

ArchiveSwitch::ArchiveSwitch(Server& server, aof::AofManager& log, aof::ChangeFeed& feed)
    : server_(server), log_(log), feed_(feed), standing_(server, feed) {
  replace_archiver();
  server.archive = this;
}

std::shared_ptr<Archiver> ArchiveSwitch::archiver() const {
  const MutexLock lock(mutex_);
  return archiver_;
}

void ArchiveSwitch::replace_archiver() {
  const OptionsReadGuard reads(server_.options);
  const Options& options = server_.options.current();
  std::shared_ptr<Archiver> next;
  if (!options.archive_url.empty())
    next = std::make_shared<Archiver>(server_, options, log_, feed_, standing_);
  const MutexLock lock(mutex_);
  archiver_.swap(next);
}

Status ArchiveSwitch::start() {
  const std::shared_ptr<Archiver> present = archiver();
  const bool is_snapshot = !std::exchange(is_started_, true) && log_.is_snapshot();
  if (present != nullptr) RETURN_IF_ERROR(present->start(is_snapshot));
  publish_store_rights();
  mark_copy();
  if (store_rights() == StoreRights::kNone) {
    log::warning("archive", "{}", kCopyWritesNoStore);
  } else if (const ArchiveStats now = stats(); now.state == ArchiveState::kCopy) {
    log::warning("archive", "{}", now.error);
  }
  return Ok{};
}

void ArchiveSwitch::tick() {
  follow_options();
  watch_origin();
  publish_store_rights();
  mark_copy();
}

// After a failure, the next tick tries again.
void ArchiveSwitch::mark_copy() {
  if (!server_.aof.on.load()) return marked_text_.reset();
  const OptionsReadGuard reads(server_.options);
  const Options& options = server_.options.current();
  const std::string& url = options.archive_url;
  std::string text;
  if (const std::optional<Origin> origin = standing_.origin(); origin && origin->is_copy) {
    text = text_of_reading_copy(origin->url());
  } else if (!url.empty() && standing_.role_at(url) == Role::kCopy) {
    text = text_of_unarchived_copy(url);
  }
  if ((text == marked_text_ && options.dir == marked_dir_) || !write_copy_mark("log", text)) return;
  marked_text_ = std::move(text);
  marked_dir_ = options.dir;
}

void ArchiveSwitch::watch_origin() {
  const std::optional<Origin> origin = standing_.watched();
  const uint64_t role_epoch = server_.replication.role_epoch.load();
  const bool waits = origin && !server_.replication.is_replica.load();
  if (!waits || std::exchange(watched_role_epoch_, role_epoch) != role_epoch) origin_watch_.reset();
  if (!waits || origin_watch_ != nullptr) return;
  const OptionsReadGuard reads(server_.options);
  origin_watch_ = std::make_unique<OriginWatch>(server_, standing_, *origin,
                                                place_to_watch(*origin, server_.options.current()));
  if (const Status started = origin_watch_->start(); !started.ok())
    log::warning("archive", "cannot watch the original's archive: {}", started.error());
}

// The mutex keeps a tick from publishing what ARCHIVE AS has just changed.
void ArchiveSwitch::publish_store_rights() {
  const MutexLock lock(mutex_);
  if (const std::optional<Origin> origin = standing_.origin()) {
    set_store_rights(origin->is_copy ? StoreRights::kNone : StoreRights::kFreeNames);
  } else {
    set_store_rights(archiver_ != nullptr ? archiver_->store_rights() : StoreRights::kAll);
  }
}

void ArchiveSwitch::follow_options() {
  const std::shared_ptr<Archiver> present = archiver();
  const uint64_t version = server_.options.version();
  if (std::exchange(options_version_, version) != version && !is_retiring_) {
    const OptionsReadGuard reads(server_.options);
    const Options& options = server_.options.current();
    is_retiring_ = present != nullptr ? !name_same_archive(present->options(), options)
                                      : !options.archive_url.empty();
    if (is_retiring_ && present != nullptr) present->begin_stop();
  }
  if (!is_retiring_ && present != nullptr) present->tick();
  if (!is_retiring_ || (present != nullptr && !present->may_end())) return;
  if (present != nullptr) present->end();
  is_retiring_ = false;
  replace_archiver();
  if (const Status started = start(); !started.ok())
    log::warning("archive", "the archive cannot start: {}", started.error());
}

void ArchiveSwitch::begin_stop() {
  if (const std::shared_ptr<Archiver> present = archiver()) present->begin_stop();
}

void ArchiveSwitch::end() {
  origin_watch_.reset();
  if (is_started_) mark_copy();
  if (const std::shared_ptr<Archiver> present = archiver()) present->end();
}

ArchiveStats ArchiveSwitch::stats() const {
  const std::shared_ptr<Archiver> present = archiver();
  ArchiveStats stats = present != nullptr ? present->stats() : ArchiveStats();
  if (standing_.origin())
    stats.restored_as = store_rights() == StoreRights::kNone ? "copy" : "waiting";
  return stats;
}

ArchiveTimeline ArchiveSwitch::timeline() const {
  const std::shared_ptr<Archiver> present = archiver();
  return present != nullptr ? present->timeline() : ArchiveTimeline();
}

Status ArchiveSwitch::decide(bool is_successor, Effects* effects) {
  const std::shared_ptr<Archiver> present = archiver();
  if (present == nullptr && !standing_.origin() && !is_successor)
    return Error{"this server has no archive-url, and its data are not restored from an archive"};
  standing_.decide(is_successor ? Role::kSuccessor : Role::kCopy,
                   present != nullptr ? present->options().archive_url : "", effects);
  publish_store_rights();
  return Ok{};
}

Status ArchiveSwitch::prune_now() {
  const std::shared_ptr<Archiver> present = archiver();
  if (present == nullptr || present->stats().history.empty())
    return Error{"only a master that archives can prune"};
  present->prune_now();
  return Ok{};
}

void ArchiveSwitch::note_demotion() {
  if (const std::shared_ptr<Archiver> present = archiver()) present->note_demotion();
}

}  // namespace cobnut::archive
