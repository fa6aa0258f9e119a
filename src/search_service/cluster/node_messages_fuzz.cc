// A message of FT._NODE is refused, or it is the same after it was written and read again.
#include "base/assert.h"
#include "search_service/cluster/messages.h"

namespace cobnut::search_service {
namespace {

// Random bytes rarely get far. So they also say which bytes of a good message to replace.
std::string damaged(std::string message, Bytes input) {
  for (size_t i = 0; i + 1 < input.size() && i < 6; i += 2)
    message[static_cast<uint8_t>(input[i]) % message.size()] = input[i + 1];
  return message;
}

template <typename Message>
void check_message(const Message& sample, Message (*decode)(Bytes, search::Budget&), Bytes input) {
  search::Budget sound;
  const auto check_round_trip = [&](const Message& message) {
    std::string bytes = encode(message, sound);
    ASSERT(encode(decode(bytes, sound), sound) == bytes && sound.ok());
    return bytes;
  };
  for (const std::string& bytes : {std::string(input), damaged(check_round_trip(sample), input)}) {
    search::Budget budget;
    const Message message = decode(bytes, budget);
    if (budget.ok()) check_round_trip(message);
  }
}

void check_all(Bytes input) {
  NodeRequest request{.index = "i", .hashes = {UINT64_MAX}, .entries = {{"i", "entry"}}};
  request.selection.options.parameters = {{"name", "value"}};
  request.selection.options.language = search::Language::kEnglish;
  request.selection.in_keys = {"key"};
  request.selection.filters = {{1, {-0.1, 7}}};
  request.selection.loads = {{"$.n", "n"}};
  check_message(request, decode_request, input);
  request.kind = NodeRequest::Kind::kAggregate;
  request.recipe.argv = {"*", "GROUPBY", "0"};
  check_message(request, decode_request, input);

  check_message(
      NodeRequest{.kind = NodeRequest::Kind::kMerge, .entries = {{"i", "1 0 i\n0 g a\n"}}},
      decode_request, input);

  NodeAnswer answer{.slots = {{0, 5460}}, .targets = {"node"}, .tags = {"red", ""}};
  answer.rows = {1, {{.key = "key", .score = 0.5, .values = {{"n", {.text = "1"}}}}}, 3, {"far"}};
  check_message(answer, decode_answer, input);
  answer.part = {7, {"batch"}};
  check_message(answer, decode_answer, input);

  ProfiledAnswer profiled{.answer = answer};
  profiled.profile.iterators = {
      {"NOT", "", 1}, {.type = "TAG", .condition = "x", .term_count = 1, .terms = {"red"}}};
  profiled.profile.stages = {{"Index", 20, 3}};
  check_message(profiled, decode_profiled_answer, input);
}

}  // namespace
}  // namespace cobnut::search_service

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  cobnut::search_service::check_all({reinterpret_cast<const char*>(data), size});
  return 0;
}
