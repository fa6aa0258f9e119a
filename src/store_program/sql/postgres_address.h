// The hosts of a libpq connection string or URL. No error repeats a password. Pure.
#pragma once

#include <string>
#include <vector>

#include "store_program/driver.h"

namespace cobnut::store_program {

struct PostgresAddress {
  using List = std::vector<std::string>;

  List names, numbers, ports;  // the parameters host, hostaddr and port
  bool has_own_role = false;   // it tells libpq which kind of host to choose
  bool is_balanced = false;    // libpq tries its hosts in a random order

  MaybeFailure parse(const std::string& address);
  size_t hosts() const;
  // The list as a parameter that begins at this host. Empty: the address may stay as it is.
  std::string rotated(const List& list, size_t first) const;
  size_t index_of(Bytes name, Bytes number, Bytes port) const;  // as libpq reports them
};

}  // namespace cobnut::store_program
