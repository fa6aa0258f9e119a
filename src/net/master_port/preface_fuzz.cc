// No bytes may crash the parser of prefaces. It accepts only what format_preface() writes, and no
// address that could be taken for several fields of CLIENT LIST.
#include <cstdint>
#include <optional>
#include <string>

#include "base/assert.h"
#include "net/master_port/preface.h"

using namespace cobnut;
using namespace cobnut::master_port;

static void check(Bytes line) {
  const std::optional<Preface> preface = parse_preface(line);
  if (!preface) return;
  ASSERT(format_preface(*preface) == line && line.size() <= kPrefaceBytesMax);
  ASSERT(preface->address.find_first_of(Bytes(" =\r\n\0", 5)) == std::string::npos);
  ASSERT(!presents_token(*preface, ""));
  ASSERT(presents_token(*preface, "ab") == (preface->token == "6162"));
}

// Random bytes never make a preface, so each pair of them changes a valid one.
static std::string changed(const Preface& preface, Bytes changes) {
  std::string line = format_preface(preface);
  for (; changes.size() >= 2 && !line.empty(); changes.remove_prefix(2)) {
    const auto how = static_cast<uint8_t>(changes[0]);
    const size_t at = how / 3 % line.size();
    line.replace(at, how % 3 == 0 ? 0 : 1, how % 3 == 1 ? 0 : 1, changes[1]);
  }
  return line;
}

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  const Bytes input(reinterpret_cast<const char*>(data), size);
  Preface preface{.kind = size % 5 == 0 ? Preface::Kind::kEnd : Preface::Kind::kClient,
                  .token = encode_token("ab"),
                  .route = "0f",
                  .tls = size % 2 == 0,
                  .is_local = size % 3 == 0,
                  .address = "[::1]:53412"};
  ASSERT(parse_preface(format_preface(preface)).has_value());
  check(input);
  check(changed(preface, input.substr(0, size % 7)));
  preface.address = input;
  check(format_preface(preface));
  preface.address = "10.0.0.7:1";
  preface.token = encode_token(input);
  check(format_preface(preface));
  ASSERT(presents_token(preface, input) == !input.empty());
  return 0;
}
