// The one thing that the start of a server needs of this folder.
#pragma once

namespace cobnut {
struct Server;
}

namespace cobnut::indexing {

void install(Server& server);  // sets Server::search, before the loops start

}  // namespace cobnut::indexing
