// No input logs in without the key, neither at a caller nor at a callee. A login in which a frame
// was changed is not accepted by the caller.
#include <string>

#include "base/assert.h"
#include "cluster/testing/test_fuzzing.h"
#include "cluster/testing/test_login.h"

namespace cobnut::cluster {
namespace {

void feed(BusLogin& side, Bytes input) {
  std::string reply;
  const size_t used = side.take(input, &reply);
  ASSERT(used <= input.size() && !side.is_accepted());
  // A link's buffer has room for only one frame.
  ASSERT(side.fault() != LoginFault::kNone || input.size() - used < kLoginFrameBytesMax);
}

void change_one_frame(FuzzChoices& choices) {
  LoginPair pair;
  const int chosen = choices.below(4);
  std::string frame = pair.hello;
  bool is_changed = false;
  for (int turn = 0; turn < 4; turn++) {
    if (turn == chosen) {
      const std::string whole = frame;
      choices.damage(frame);
      if (choices.flip()) frame.resize(choices.below(frame.size()));
      is_changed = frame != whole;
    }
    frame = LoginPair::reply_of(turn % 2 == 0 ? pair.callee : pair.caller, frame);
  }
  ASSERT_EQ(pair.caller.is_accepted(), !is_changed);
}

void fuzz(Bytes input) {
  FuzzChoices choices(input);
  std::string framed = "CBLG\1";
  framed += static_cast<char>(choices.below(7));
  put_number(framed, input.size(), 2);
  framed += input;
  for (const Bytes bytes : {input, Bytes(framed)}) {
    LoginPair fresh, challenged;
    LoginPair::reply_of(challenged.caller,
                        LoginPair::reply_of(challenged.callee, challenged.hello));
    for (BusLogin* side : {&fresh.caller, &fresh.callee, &challenged.caller, &challenged.callee})
      feed(*side, bytes);
  }
  change_one_frame(choices);
}

}  // namespace
}  // namespace cobnut::cluster

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  cobnut::cluster::fuzz({reinterpret_cast<const char*>(data), size});
  return 0;
}
