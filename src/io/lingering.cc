#include "io/lingering.h"

#include <linux/sockios.h>
#include <sys/ioctl.h>

namespace cobnut {

bool has_lingered_enough(int socket, int64_t idle_ms) {
  constexpr int64_t kIdleLeastMs = 250;
  int unacknowledged = 0;
  return idle_ms >= kIdleLeastMs &&
         (ioctl(socket, SIOCOUTQ, &unacknowledged) != 0 || unacknowledged == 0);
}

}  // namespace cobnut
