// Sessions whose arguments are full of quotes, as JSON is. Each line is a request, " -> ", and its
// reply. Only blanks part the arguments, and a bulk reply stands between ' and ', without escapes.
#pragma once

#include <doctest/doctest.h>

#include <sstream>
#include <string>
#include <vector>

#include "commands/testing/test_effects.h"
#include "commands/testing/test_server.h"

namespace cobnut::testing {

inline std::string plain_reply(TestServer& server, const std::string& request) {
  std::vector<std::string> argv;
  std::istringstream in(request);
  for (std::string arg; in >> arg;) argv.push_back(arg);
  const std::string reply = server.run(argv);
  std::string plain;
  for (size_t i = 0; i < reply.size(); i++)
    plain += reply[i] == '\\' ? reply[++i] : reply[i] == '"' ? '\'' : reply[i];
  return plain;
}

// With `kept`, a line has the records of the request in place of its reply. A * at the end stands
// for any text.
inline void run_script(TestServer& server, const std::string& script, KeptEffects* kept = nullptr) {
  std::istringstream lines(script);
  for (std::string line; std::getline(lines >> std::ws, line);) {
    const size_t arrow = line.find(" ->");
    const std::string request = line.substr(0, arrow);
    std::string wanted = line.substr(std::min(arrow + 4, line.size())),
                got = plain_reply(server, request);
    if (wanted.empty()) std::getline(lines >> std::ws, wanted);
    if (kept != nullptr) {
      const std::vector<KeptEffects::Batch> batches = kept->take();
      got = batches.empty() ? "nothing" : as_text(batches[0].records);
    }
    if (wanted.ends_with('*') && got.starts_with(wanted.substr(0, wanted.size() - 1))) got = wanted;
    CHECK_MESSAGE(got == wanted, request.substr(0, 200));
  }
}

}  // namespace cobnut::testing
