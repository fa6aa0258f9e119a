#include "store_program/sql/mysql/address.h"

#include <sys/un.h>

#include <algorithm>
#include <cctype>
#include <optional>

#include "base/format.h"
#include "base/numbers.h"
#include "base/text.h"

namespace cobnut::store_program {
namespace {

struct AddressHalves {
  Bytes before;
  std::optional<Bytes> after;  // nullopt: there is no separator
};

AddressHalves split_address(Bytes text, char separator) {
  const size_t at = text.find(separator);
  return {text.substr(0, at),
          at == Bytes::npos ? std::nullopt : std::optional(text.substr(at + 1))};
}

// Refuses a zero byte, and a percent sign that begins no escape. Each escape saves two bytes.
bool percent_decode(Bytes text, std::string& decoded) {
  decoded = percent_decoded(text);
  const auto signs = static_cast<size_t>(std::ranges::count(text, '%'));
  return decoded.size() + 2 * signs == text.size() && decoded.find('\0') == Bytes::npos;
}

// libmariadb would read a name with a comma as a list.
std::optional<MysqlAddress::Host> parse_mysql_host(Bytes text) {
  const bool is_ipv6 = text.starts_with('[');
  auto [name, port] = split_address(text.substr(is_ipv6), is_ipv6 ? ']' : ':');
  if (is_ipv6) {
    if (!port || !split_address(*port, ':').before.empty()) return std::nullopt;
    port = split_address(*port, ':').after;
  }
  const auto is_allowed = [&](char c) {
    return std::isalnum(static_cast<uint8_t>(c)) ||
           Bytes(is_ipv6 ? ".-_:%" : ".-_").find(c) != Bytes::npos;
  };
  MysqlAddress::Host host;
  const uint64_t number = port ? parse_uint(*port).value_or(0) : host.port;
  if (name.empty() || !percent_decode(name, host.name) ||
      !std::ranges::all_of(host.name, is_allowed) || number == 0 || number > UINT16_MAX) {
    return std::nullopt;
  }
  host.port = number;
  return host;
}

Status add_mysql_hosts(Bytes hosts, MysqlAddress& address) {
  if (!address.socket.empty()) {
    if (!hosts.empty())
      return Error{"an address with a socket has no host: mysql://USER@/DATABASE?socket=PATH"};
    address.hosts.emplace_back();
    return Ok{};
  }
  for (AddressHalves list{"", hosts}; list.after;) {
    list = split_address(*list.after, ',');
    const std::optional<MysqlAddress::Host> host = parse_mysql_host(list.before);
    if (!host) return Error{"in the address, a host must be like db, db:3306 or [::1]:3306"};
    if (address.hosts.size() == MysqlAddress::kHostsMax)
      return Error{formatted("the address has more than {} hosts", MysqlAddress::kHostsMax)};
    address.hosts.push_back(*host);
  }
  return Ok{};
}

Status add_mysql_option(Bytes option, MysqlAddress& address) {
  constexpr Bytes kAndReplica = "&replica=yes";
  address.may_be_replica = option == kAndReplica.substr(1) || option.ends_with(kAndReplica);
  if (option == kAndReplica.substr(1)) return Ok{};
  if (address.may_be_replica) option.remove_suffix(kAndReplica.size());
  address.has_tls = option == "tls=yes";
  if (option == "tls=yes" || option == "tls=no") return Ok{};
  const auto [name, path] = split_address(option, '=');
  if (name != "socket" || !path || path->find('&') != Bytes::npos) {
    return Error{
        "the address may end with one of ?tls=yes, ?tls=no and ?socket=PATH, "
        "and then with replica=yes"};
  }
  constexpr size_t kPathBytesMax = sizeof(sockaddr_un::sun_path) - 1;
  if (!percent_decode(*path, address.socket) || !address.socket.starts_with('/') ||
      address.socket.size() > kPathBytesMax) {
    return Error{formatted("in the address, socket must be an absolute path of at most {} bytes",
                           kPathBytesMax)};
  }
  return Ok{};
}

}  // namespace

Result<MysqlAddress> parse_mysql_address(Bytes text) {
  constexpr Bytes kScheme = "mysql://";
  const Error malformed{"the address must be like mysql://USER@HOST:PORT/DATABASE"};
  if (!text.starts_with(kScheme)) return malformed;
  const auto [login, rest] = split_address(text.substr(kScheme.size()), '@');
  if (!rest) return malformed;
  const auto [user, password] = split_address(login, ':');
  const auto [place, option] = split_address(*rest, '?');
  const auto [hosts, database] = split_address(place, '/');
  MysqlAddress address;
  if (login.find('/') != Bytes::npos || rest->find('@') != Bytes::npos ||
      !percent_decode(user, address.user) ||
      !percent_decode(password.value_or(""), address.password) ||
      !percent_decode(database.value_or(""), address.database)) {
    return Error{
        "in the address, a name or password must have %40 for @, %2F for /, and %25 for %"};
  }
  if (address.user.empty() || address.database.empty()) return malformed;
  Status added = add_mysql_option(option.value_or("tls=yes"), address);
  if (added) added = add_mysql_hosts(hosts, address);
  RETURN_IF_ERROR(added);
  if (address.may_be_replica && address.hosts.size() > 1)
    return Error{"an address with replica=yes has only one host"};
  return address;
}

}  // namespace cobnut::store_program
