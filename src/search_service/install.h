// The one thing that the start of a server needs of this directory.
#pragma once

namespace cobnut {
struct Server;
}

namespace cobnut::search_service {

void install(Server& server);  // sets Server::search, before the loops start

}  // namespace cobnut::search_service
