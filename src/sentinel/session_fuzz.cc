// All bytes of one connection to sentinel-port. However they are cut, the replies are the same.
// Without the password, they start no handover and learn nothing of the group.
#include <cstdint>
#include <iterator>
#include <string>

#include "base/assert.h"
#include "sentinel/events.h"
#include "sentinel/session.h"
#include "sentinel/testing/fake_member.h"

using namespace cobnut;
using namespace cobnut::sentinel;

namespace {

// Random bytes rarely spell a command, so each byte from 128 on stands for one of these words.
constexpr Bytes kWords[] = {"\r\nSENTINEL ",
                            "\r\nSENTINEL FAILOVER mymaster\r\n",
                            "\r\nHELLO 3 ",
                            "\r\nAUTH ",
                            "\r\nCLIENT ",
                            "\r\nCOMMAND ",
                            "\r\nINFO ",
                            "\r\nPING ",
                            "\r\nROLE",
                            "\r\nSUBSCRIBE ",
                            "\r\nPSUBSCRIBE ",
                            "\r\nUNSUBSCRIBE ",
                            "\r\nPUNSUBSCRIBE ",
                            "\r\n*2\r\n$4\r\nPING\r\n$",
                            "\r\n",
                            "MASTERS ",
                            "MASTER ",
                            "REPLICAS ",
                            "SENTINELS ",
                            "CKQUORUM ",
                            "GET-MASTER-ADDR-BY-NAME ",
                            "MYID ",
                            "HELP ",
                            "mymaster ",
                            "AUTH ",
                            "default ",
                            "SETNAME ",
                            "SETINFO ",
                            "lib-name ",
                            "DOCS ",
                            "INFO ",
                            "+slave "};

// No input can contain it, since spell() replaces its first byte.
constexpr Bytes kPassword = "\xff-never-in-the-input";

std::string spell(Bytes data) {
  std::string stream;
  for (const char c : data) {
    const auto byte = static_cast<uint8_t>(c);
    stream += byte < 128 ? Bytes(&c, 1) : kWords[byte % std::size(kWords)];
  }
  return stream;
}

std::string converse(uint8_t setup, Bytes stream, size_t step) {
  const bool has_password = (setup & 1) != 0;
  FakeMember member;
  member.group.peers[0].host = "\xfe";  // No input has this byte either.
  member.is_open = (setup & 2) != 0;
  if (has_password) member.set_password(kPassword);
  if ((setup & 12) == 0) member.lose_master(GroupView::State::kElecting);
  Session session(member, 1, (setup & 16) != 0);
  std::string output;
  size_t answered = 0;
  for (size_t at = 0; at < stream.size(); at += step) {
    output += feed(session, stream.substr(at, step));
    for (; answered < member.handovers.size(); answered++) {
      session.end_handover({});
      output += feed(session, "");
    }
  }
  for (const Event& event : EventSource().follow(member.group, member.options)) {
    ASSERT(session.deliver(event));
    output += feed(session, "");
  }
  ASSERT(member.handovers.empty() || (member.is_open && !has_password));
  ASSERT(!has_password || output.find("\n\xfe\r") == Bytes::npos);
  return output;
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  if (size < 2) return 0;
  const std::string stream = spell({reinterpret_cast<const char*>(data) + 2, size - 2});
  ASSERT(converse(data[0], stream, stream.size()) == converse(data[0], stream, 1 + data[1]));
  return 0;
}
