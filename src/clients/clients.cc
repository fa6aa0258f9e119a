#include "clients/clients.h"

#include <utility>

#include "acl/user.h"
#include "base/clock.h"

namespace cobnut {
namespace {

ClientNames& made_names(ClientInfo& info) {
  if (info.names == nullptr) info.names = std::make_unique<ClientNames>();
  return *info.names;
}

// An assignment could keep the memory of the old text.
void swap_held_text(ClientInfo& info, std::string& text, std::string& other) {
  info.held.release(text.size());
  text.swap(other);
  info.held.add(text.size());
}

}  // namespace

void Clients::add(std::shared_ptr<ClientInfo> info) {
  MutexLock guard(mutex_);
  if (info->peer == ClientInfo::Peer::kNone) count_.fetch_add(1, std::memory_order_relaxed);
  const uint64_t id = info->id;
  clients_.emplace(id, std::move(info));
}

void Clients::remove(uint64_t id) {
  MutexLock guard(mutex_);
  const auto at = clients_.find(id);
  if (at == clients_.end()) return;
  const ClientInfo& info = *at->second;
  if (info.peer == ClientInfo::Peer::kNone) {
    count_.fetch_sub(1, std::memory_order_relaxed);
    if (monotonic_clock_ms() - info.connected_ms <= ShortConnections::kLifeMsMax) {
      const std::string_view address = info.address;
      short_connections_.add(
          address.substr(0, address.rfind(':')),
          {1, info.commands.get(), info.received_bytes.get() + info.sent_bytes.get()});
    }
  }
  clients_.erase(at);
}

ShortConnections Clients::take_short_connections() {
  MutexLock guard(mutex_);
  return std::exchange(short_connections_, {});
}

void Clients::pin(ClientInfo& info) {
  MutexLock guard(mutex_);
  info.is_pinned.store(true);
}

bool Clients::move(ClientInfo& info, Mailbox& loop, HomeLoop& home, std::function<void()> arrival) {
  MutexLock guard(mutex_);
  if (info.is_pinned.load()) return false;
  info.home = &home;
  std::atomic_ref(info.loop).store(&loop);
  loop.post_call(std::move(arrival));
  return true;
}

void Clients::set_name(ClientInfo& info, std::string name) {
  MutexLock guard(mutex_);
  if (info.names != nullptr || !name.empty()) swap_held_text(info, made_names(info).name, name);
}

std::string Clients::name(const ClientInfo& info) {
  MutexLock guard(mutex_);
  return info.names != nullptr ? info.names->name : std::string();
}

std::shared_ptr<ClientInfo> Clients::find(uint64_t id) {
  MutexLock guard(mutex_);
  const auto at = clients_.find(id);
  return at == clients_.end() ? nullptr : at->second;
}

void Clients::set_library(ClientInfo& info, std::string ClientLibrary::*field, std::string value) {
  MutexLock guard(mutex_);
  swap_held_text(info, made_names(info).library.*field, value);
}

ClientLibrary Clients::library(const ClientInfo& info) {
  MutexLock guard(mutex_);
  return info.names != nullptr ? info.names->library : ClientLibrary();
}

void Clients::set_user(ClientInfo& info, std::shared_ptr<const acl::User> user) {
  MutexLock guard(mutex_);
  info.user = std::move(user);
}

std::string Clients::user_name(const ClientInfo& info) {
  MutexLock guard(mutex_);
  if (info.user != nullptr) return info.user->name();
  return info.peer == ClientInfo::Peer::kMaster ? "(superuser)" : std::string(acl::kDefaultUser);
}

std::vector<std::shared_ptr<ClientInfo>> Clients::all() {
  MutexLock guard(mutex_);
  std::vector<std::shared_ptr<ClientInfo>> all;
  all.reserve(clients_.size());
  for (const auto& [id, info] : clients_) all.push_back(info);
  return all;
}

}  // namespace cobnut
