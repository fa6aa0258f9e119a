#include "server_state/flush_log.h"

#include <algorithm>
#include <utility>

#include "base/clock.h"
#include "base/format.h"
#include "base/log.h"
#include "base/text.h"
#include "clients/clients.h"
#include "command_api/command.h"

namespace cobnut {

FlushLog& flush_log() {
  static FlushLog* const instance = new FlushLog;  // Threads may outlive the destructors at exit.
  return *instance;
}

std::string quoted_log_field(Bytes name, Bytes value) {
  constexpr size_t kBytesShown = 64;
  std::string field = std::string(name) + "=";
  append_quoted(field, value.substr(0, kBytesShown));
  return value.size() > kBytesShown ? field + "..." : field;
}

void FlushLog::add(int64_t time_ms, Clients& clients, const Client& client, Bytes command,
                   Bytes target) {
  if (client.replays) return;
  std::string sender = client.in_script     ? "a script of "
                       : client.never_waits ? "a transaction of "
                                            : "";
  sender += "client id=" + std::to_string(client.id);
  if (const ClientInfo* const info = client.info) {
    sender += " addr=" + info->address + " " + quoted_log_field("user", clients.user_name(*info)) +
              " " +
              (log::hides_user_data() ? "name=*redacted*"
                                      : quoted_log_field("name", clients.name(*info)));
  }
  count(time_ms, command, sender, target);
}

void FlushLog::add_from_master(std::span<const Bytes> argv, int db) {
  const auto is = [&](size_t at, Bytes word) {
    return at < argv.size() && argv[at].size() == word.size() && equal_ignore_case(argv[at], word);
  };
  const auto note = [&](Bytes command, Bytes target) {
    count(wall_clock_ms(), command, "the master", target);
  };
  if (is(0, "flushall")) {
    note("FLUSHALL", {});
  } else if (is(0, "flushdb")) {
    note("FLUSHDB", "db=" + std::to_string(db));
  } else if (is(0, "swapdb") && argv.size() == 3) {  // It has run, so both are numbers.
    note("SWAPDB", "db=" + std::string(argv[1]) + "," + std::string(argv[2]));
  } else if (is(0, "function") && is(1, "flush")) {
    note("FUNCTION FLUSH", {});
  } else if (is(0, "function") && is(1, "restore") && is(3, "flush")) {
    note("FUNCTION RESTORE FLUSH", {});
  }
}

void FlushLog::count(int64_t time_ms, Bytes command, const std::string& sender, Bytes target) {
  Entry entry{time_ms, std::string(command) + " by " + sender};
  if (!target.empty()) entry.text.append(" ").append(target);
  const int64_t now_ms = monotonic_clock_ms();
  const MutexLock lock(mutex_);
  end_windows(now_ms);
  Window& window = windows_[command];
  if (window.calls == 0) window.end_ms = now_ms + kWindowMs;
  if (++window.calls <= kEntriesPerWindow) {
    append(std::move(entry));
  } else {
    window.last = std::move(entry);
  }
}

void FlushLog::append(Entry entry) {
  entries_.push_back(std::move(entry));
  if (entries_.size() > kEntriesKept) entries_.pop_front();
  end_++;
}

void FlushLog::end_windows(int64_t now_ms) {
  for (auto& [command, window] : windows_) {
    if (now_ms < window.end_ms) continue;
    const uint64_t calls = std::exchange(window.calls, 0);
    if (calls <= kEntriesPerWindow) continue;
    append({window.last.time_ms, formatted("{} ran {} times within a minute. The last was {}",
                                           command, calls, window.last.text)});
  }
}

std::vector<FlushLog::Entry> FlushLog::read(uint64_t& position) const {
  const MutexLock lock(mutex_);
  const uint64_t unread = std::min<uint64_t>(end_ - position, entries_.size());
  position = end_;
  return {entries_.end() - static_cast<ptrdiff_t>(unread), entries_.end()};
}

void FlushLog::tick() { write_lines(monotonic_clock_ms()); }

void FlushLog::finish() { write_lines(INT64_MAX); }

void FlushLog::write_lines(int64_t now_ms) {
  {
    const MutexLock lock(mutex_);
    end_windows(now_ms);
  }
  for (const Entry& entry : read(written_)) log::info_at(entry.time_ms, "flush", entry.text);
}

}  // namespace cobnut
