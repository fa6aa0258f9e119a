#include "cluster/runtime/fingerprints.h"

namespace cobnut::cluster {

Fingerprints fingerprints_of(Server&) { return {}; }

}  // namespace cobnut::cluster
