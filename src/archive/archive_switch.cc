#include "archive/archive_switch.h"

#include <algorithm>
#include <utility>

#include "base/log.h"
#include "config/option_table.h"
#include "server_state/server.h"

namespace cobnut::archive {
namespace {

// An Archiver follows the options that CONFIG SET may change by itself.
bool name_same_archive(const Options& a, const Options& b) {
  return std::ranges::all_of(archive_rows(), [&](const Option& option) {
    return option.is_settable() || option_text(a, option) == option_text(b, option);
  });
}

}  // namespace

ArchiveSwitch::ArchiveSwitch(Server& server, aof::AofManager& log, aof::ChangeFeed& feed)
    : server_(server), log_(log), feed_(feed) {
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
    next = std::make_shared<Archiver>(server_, options, log_, feed_);
  const MutexLock lock(mutex_);
  archiver_.swap(next);
}

Status ArchiveSwitch::start() {
  const std::shared_ptr<Archiver> present = archiver();
  return present != nullptr ? present->start() : Ok{};
}

void ArchiveSwitch::tick() {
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
  end();
  is_retiring_ = false;
  replace_archiver();
  if (const Status started = start(); !started.ok())
    log::warning("archive", "the archive cannot start: %s", started.error().c_str());
}

void ArchiveSwitch::begin_stop() {
  if (const std::shared_ptr<Archiver> present = archiver()) present->begin_stop();
}

void ArchiveSwitch::end() {
  if (const std::shared_ptr<Archiver> present = archiver()) present->end();
}

std::optional<ArchiveStats> ArchiveSwitch::stats() const {
  const std::shared_ptr<Archiver> present = archiver();
  return present != nullptr ? std::optional(present->stats()) : std::nullopt;
}

void ArchiveSwitch::note_demotion() {
  if (const std::shared_ptr<Archiver> present = archiver()) present->note_demotion();
}

}  // namespace cobnut::archive
