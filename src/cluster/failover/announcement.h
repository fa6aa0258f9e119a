// A member's announced address, as its options give it and as its reports carry it. The word in a
// report is "announce=HIDDEN,PORT,TLS-PORT,HOST", where HIDDEN is 0 or 1. Any thread, no state.
#pragma once

#include <string>

#include "base/bytes.h"
#include "server_state/announced_address.h"

namespace cobnut {
struct Options;
}

namespace cobnut::cluster {

AnnouncedAddress announcement_of(const Options& options);

std::string write_announcement(const AnnouncedAddress& announced);
// Looks for that word among `words`. If it is missing or malformed, nothing is announced.
AnnouncedAddress read_announcement(Bytes words);

}  // namespace cobnut::cluster
