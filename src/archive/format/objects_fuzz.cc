// Fuzzes the parsers of names, times, manifests and pieces. The input is read as it is, and also
// edits sound texts, whose checksums are then renewed. What a parser accepts must be stable.
#include <cstdint>
#include <string>

#include "archive/format/objects.h"
#include "archive/format/times.h"
#include "base/assert.h"

namespace cobnut::archive {
namespace {

std::string edited(std::string text, Bytes input) {
  constexpr Bytes kWords[] = {"",
                              " ",
                              "\n",
                              "\"",
                              "\\",
                              "0",
                              "9",
                              "-",
                              ".",
                              "/",
                              "18446744073709551615",
                              "9223372036854775807"};
  for (input = input.substr(0, input.size() % 16); input.size() >= 3; input.remove_prefix(3)) {
    const auto choice = static_cast<uint8_t>(input[2]);
    text.replace(load_as<uint16_t>(input.data()) % (text.size() + 1), choice % 2,
                 choice < 192 ? kWords[choice / 2 % std::size(kWords)] : input.substr(0, 1));
  }
  return text;
}

std::string edited_manifest(const std::string& text, Bytes input) {
  const std::string lines = edited(text.substr(0, text.rfind("\nsum ")), input) + "\n";
  return lines + "sum " + std::to_string(aof::sum_of(lines)) + "\n";
}

template <typename Id, typename Object, typename Encode, typename Decode>
void fuzz_manifest(const Id& id, const Object& sound, Encode encode, Decode decode, Bytes input) {
  const std::string text = encode(id, sound), broken = edited(text, input);
  ASSERT(encode(id, *decode(id, text)) == text);
  ASSERT(broken == text || !decode(id, broken).ok());
  for (const std::string& each : {std::string(input), edited_manifest(text, input)}) {
    Result<Object> read = decode(id, each);
    if (!read.ok()) continue;
    const std::string again = encode(id, *read);
    ASSERT(encode(id, *decode(id, again)) == again);
  }
}

template <typename Id>
void fuzz_name(const Id& sound, Bytes input) {
  for (const std::string& name : {std::string(input), edited(sound.name(), input)})
    ASSERT(!Id::parse(name) || Id::parse(name)->name() == name);
}

void fuzz_objects(Bytes input) {
  const std::string name = "20270105T140210.123Z-9f3c2a1b";
  const PieceId id{{name}, 7};
  fuzz_name(id, input);
  fuzz_name(BaseId{name, 2, 5}, input);
  fuzz_name(VersionId{name, 3}, input);
  parse_time_ago(edited("10 minutes ago", input), 1'800'000'000'000);
  if (const auto ms = parse_time(edited("2027-01-05 14:02:10.123+02:00", input)))
    ASSERT(parse_time(utc_text(*ms)) == ms);

  Base base{.files = {}, .borrowed_stream = {{id, 3}}};
  base.files[{.number = 3}].append({id, 2});
  fuzz_manifest(name, base, encode_base, decode_base, input);
  const History history{.server = std::string(input.substr(0, 20)),
                        .ancestors = {name},
                        .parent = name,
                        .flushes = {{1, 2, {3, 4}, 5}, {}},
                        .slot_changes = {{6, "0-5,7"}},
                        .moving_spans = {{5, 6}}};
  fuzz_manifest(VersionId{name, 3}, history, encode_history, decode_history, input);

  std::string object, buffer;
  ASSERT(encode_piece(id, {{.number = 3}, 128, input}, object).ok());
  for (const std::string& each : {std::string(input), edited(object, input)}) {
    Result<Piece> piece = decode_piece(id, each, buffer);
    ASSERT(!piece.ok() || piece->bytes == input);
  }
}

}  // namespace
}  // namespace cobnut::archive

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  cobnut::archive::fuzz_objects({reinterpret_cast<const char*>(data), size});
  return 0;
}
