// replay() of test_server.h. It has its own file because it needs doctest, which fuzz targets lack.
#include <doctest/doctest.h>

#include <span>
#include <string>

#include "commands/testing/test_server.h"

namespace cobnut::testing {

void replay(TestServer& server, std::span<const Step> steps) {
  for (const Step& step : steps) {
    const std::string request = step.request;
    INFO(request);
    const bool other = server.client.resp == 3 && step.resp3 != nullptr;
    CHECK_EQ(server.run(request), std::string(other ? step.resp3 : step.reply));
  }
}

}  // namespace cobnut::testing
