#ifdef COBNUT_HAS_POSTGRES

#include "store_program/sql/postgres_address.h"

#include <libpq-fe.h>

#include <algorithm>

namespace cobnut::store_program {
namespace {

// libpq quotes the parts of an address that it cannot use, and these may belong to a password.
Failure malformed_address(Bytes address, Bytes error) {
  const bool is_in_url = error.starts_with("invalid URI query parameter");
  if (!is_in_url && !error.starts_with("invalid connection option")) {
    return misconfigured(
        "the address is neither like 'host=db dbname=app' nor a postgresql:// URL");
  }
  const size_t start = error.find('"') + 1;
  const Bytes name = error.substr(start, error.rfind('"') - start);
  const size_t password = address.find("password");
  const bool is_secret = password != Bytes::npos && address.find(name) > password;
  return misconfigured(
      "libpq does not know " +
      (is_secret ? "a parameter after the password" : "the parameter " + in_quotes(name)) +
      " in the address; remove it, or correct its name");
}

// An empty item stands for libpq's default.
PostgresAddress::List items_of_parameter(Bytes text) {
  return split_parts(std::string(text) + ',', ',');
}

}  // namespace

MaybeFailure PostgresAddress::parse(const std::string& address) {
  const size_t last_at = address.rfind('@');
  if ((address.starts_with("postgresql://") || address.starts_with("postgres://")) &&
      last_at != Bytes::npos && address.find_first_of("@/", address.find("//") + 2) != last_at) {
    return misconfigured("in the address, a name or password must have %40 for @, and %2F for /");
  }
  char* error = nullptr;
  PQconninfoOption* options = PQconninfoParse(address.c_str(), &error);
  if (options == nullptr) {
    Failure failure = malformed_address(address, error ? error : "");
    PQfreemem(error);
    return failure;
  }
  for (const PQconninfoOption* option = options; option->keyword; option++) {
    const Bytes name = option->keyword, value = option->val ? option->val : "";
    if (value.empty()) continue;
    if (name == "host") names = items_of_parameter(value);
    if (name == "hostaddr") numbers = items_of_parameter(value);
    if (name == "port") ports = items_of_parameter(value);
    has_own_role |= name == "target_session_attrs" && value != "read-write";
    is_balanced |= name == "load_balance_hosts" && value != "disable";
  }
  PQconninfoFree(options);
  return {};
}

size_t PostgresAddress::hosts() const {
  return std::max({size_t{1}, names.size(), numbers.size()});
}

std::string PostgresAddress::rotated(const List& list, size_t first) const {
  std::string text;
  if (list.size() != hosts() || first % hosts() == 0) return text;
  for (size_t i = 0; i < hosts(); i++)
    text.append(i == 0 ? "" : ",").append(list[(first + i) % hosts()]);
  return text;
}

// libpq fills in defaults, and may spell an IP address in another way. So the best match counts.
size_t PostgresAddress::index_of(Bytes name, Bytes number, Bytes port) const {
  std::vector<int> scores(hosts());
  const auto compare = [&](const List& list, Bytes used) {
    for (size_t i = 0; i < hosts() && list.size() == hosts(); i++) {
      if (!list[i].empty()) scores[i] += list[i] == used ? 1 : -3;
    }
  };
  compare(names.empty() ? numbers : names, name);
  compare(numbers, number);
  compare(ports, port);
  return std::ranges::max_element(scores) - scores.begin();
}

}  // namespace cobnut::store_program

#endif  // COBNUT_HAS_POSTGRES
