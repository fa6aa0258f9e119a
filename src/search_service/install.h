// The entry point of this directory, which the server calls at its start.
#pragma once

namespace cobnut {
struct Server;
}

namespace cobnut::search_service {

void install(Server& server);  // sets Server::search, before the loops start

}  // namespace cobnut::search_service
