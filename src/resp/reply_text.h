// A reply as text, for bytes that go to several clients.
#pragma once

#include <string>

#include "base/assert.h"
#include "resp/reply.h"

namespace cobnut {

template <typename Write>  // (Reply&)
std::string reply_text(int resp, const Write& write) {
  Output output;
  output.open(nullptr);
  Reply reply(output, resp);
  write(reply);
  output.close();
  ASSERT(!output.is_cut());  // without memory for the reply there is none for its copy either
  std::string text;
  text.reserve(output.bytes());
  for (const Output::Segment* s = output.segments(); s != nullptr; s = s->next)
    text.append(s->data, s->size);
  return text;
}

}  // namespace cobnut
