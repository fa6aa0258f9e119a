#include "clients/monitors.h"

#include <algorithm>
#include <cstdio>

#include "base/clock.h"
#include "base/text.h"
#include "clients/session.h"
#include "clients/shared_text.h"

namespace cobnut {
namespace {

constexpr Bytes kRedacted = "(redacted)";

}  // namespace

void Monitors::add(Session& session) {
  MutexLock guard(mutex_);
  if (std::ranges::find(sessions_, &session) != sessions_.end()) return;
  sessions_.push_back(&session);
  count_.store(sessions_.size(), std::memory_order_release);
}

void Monitors::remove(Session& session) {
  MutexLock guard(mutex_);
  std::erase(sessions_, &session);
  count_.store(sessions_.size(), std::memory_order_release);
}

void Monitors::publish(Bytes lines) {
  std::vector<Mailbox*> loops;
  {
    MutexLock guard(mutex_);
    for (Session* session : sessions_) {
      Mailbox* loop = session->info().loop;
      if (std::ranges::find(loops, loop) == loops.end()) loops.push_back(loop);
    }
  }
  auto text = std::make_shared<const SharedText>(lines);
  for (Mailbox* loop : loops) loop->post_call([this, loop, text] { deliver(loop, *text); });
}

// On `loop`: its sessions come and go on this thread only.
void Monitors::deliver(Mailbox* loop, const SharedText& lines) {
  std::vector<Session*> mine;
  {
    MutexLock guard(mutex_);
    for (Session* session : sessions_) {
      if (session->info().loop == loop) mine.push_back(session);
    }
  }
  for (Session* session : mine) session->push({}, lines, {});
}

std::vector<Bytes> redacted_argv(const CommandSpec& spec, Args args) {
  std::vector<Bytes> argv(args.argv().begin(), args.argv().end());
  for (size_t i = 1; i < argv.size(); i++) {
    if (spec.secret != nullptr && spec.secret(args, i)) argv[i] = kRedacted;
  }
  return argv;
}

void append_monitor_line(std::string& to, const ClientInfo* client, int db, const CommandSpec& spec,
                         Args args) {
  const int64_t now_us = wall_clock_us();
  char head[64];
  snprintf(head, sizeof head, "+%lld.%06lld [%d ", static_cast<long long>(now_us / 1'000'000),
           static_cast<long long>(now_us % 1'000'000), db);
  to += head;
  if (client == nullptr) {
    to += "lua";
  } else if (client->unix_socket) {
    // Redis names a client of a Unix socket by the socket, without the ":0" of CLIENT LIST.
    to += "unix:" + client->address.substr(0, client->address.rfind(':'));
  } else {
    to += client->address;
  }
  to += "]";
  for (const Bytes arg : redacted_argv(spec, args)) {
    to += ' ';
    append_quoted(to, arg);
  }
  to += "\r\n";
}

}  // namespace cobnut
