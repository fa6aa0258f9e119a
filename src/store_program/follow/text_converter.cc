#ifdef COBNUT_HAS_POSTGRES

#include "store_program/follow/text_converter.h"

#include "store_program/hex.h"

namespace cobnut::store_program {

TextConverter::TextConverter(const Settings& settings, PostgresConnection& connection,
                             const char* encoding)
    : settings_(settings), connection_(connection), encoding_(pg_char_to_encoding(encoding)) {}

// In each encoding of a database, ASCII stands for itself, and the first byte gives the length.
bool TextConverter::append(Bytes text, std::string& utf8) {
  while (!text.empty()) {
    const Bytes character = text.substr(0, PQmblen(text.data(), encoding_));
    text.remove_prefix(character.size());
    if (static_cast<uint8_t>(character[0]) < 0x80) {
      utf8 += character;
      continue;
    }
    auto known = characters_.find(character);
    if (known == characters_.end()) {
      const size_t reply = connection_.send_once(
          "SELECT convert_from(decode($1, 'hex'), getdatabaseencoding())", {to_hex(character)});
      const MaybeFailure failure = connection_.finish(monotonic_clock_ms() + settings_.timeout_ms);
      if (failure && failure->cause != Failure::kRefused) return false;
      known = characters_.emplace(character, failure ? character : connection_.text(reply)).first;
    }
    utf8 += known->second;
  }
  return true;
}

}  // namespace cobnut::store_program

#endif  // COBNUT_HAS_POSTGRES
