// The client libraries that need replies in the forms of Valkey's modules. A library is known by
// the name that it gives with CLIENT SETINFO. A script has none. Owner: the thread of the command.
#pragma once

namespace cobnut {

struct Client;

bool is_glide(const Client& client);
bool has_valkey_library(const Client& client);  // valkey-glide is one of them

}  // namespace cobnut
