// The socket of cobnut-store, and a thread for each of its clients.
#pragma once

#include <memory>
#include <string>

#include "base/bytes.h"
#include "base/result.h"
#include "store_program/driver.h"

namespace cobnut::store_program {

// A unix socket that only this user may use. It replaces one on which nobody listens.
Result<int> listen_at(const std::string& path);
// The number of a listening socket that the parent has passed on.
Result<int> inherited_listener(Bytes number);

// Returns only if `ends_with_stdin`, when stdin has ended. Clients may still be served then.
void serve(const Settings& settings, int listener, bool ends_with_stdin);
// Each client first names its map and gives its settings. Returns when stdin has ended.
void serve_many_maps(Bytes kind, int listener);

std::unique_ptr<Driver> make_driver(const Settings& settings);
// As one line on stderr. The server's pipe does not block, so a full one loses it. Any thread.
void tell_operator(Bytes text);
void warn_operator(Bytes text);  // a warning does not fail a check

}  // namespace cobnut::store_program
