#include "net/master_port/preface.h"

#include <vector>

#include "base/hmac.h"
#include "base/text.h"

namespace cobnut::master_port {
namespace {

constexpr Bytes kMagic =
    "\xff"
    "COBNUT1";
static_assert(kMagic[0] == kPrefaceFirstByte);

constexpr Bytes kHexDigits = "0123456789abcdef";
// CLIENT LIST and the log show an address without quotes, so it may have no other bytes.
constexpr Bytes kAddressBytes = "0123456789abcdef.:[]?";
constexpr size_t kAddressBytesMax = 64;

bool consists_of(Bytes word, Bytes allowed) {
  return !word.empty() && word.find_first_not_of(allowed) == Bytes::npos;
}

}  // namespace

std::string format_preface(const Preface& preface) {
  const std::string start(kMagic), names = preface.token + " " + preface.route;
  if (preface.kind == Preface::Kind::kEnd) return start + " END " + names + "\n";
  return start + " CLIENT " + names + (preface.tls ? " tls" : " plain") +
         (preface.is_local ? " local " : " remote ") + preface.address + "\n";
}

std::optional<Preface> parse_preface(Bytes line) {
  if (line.size() > kPrefaceBytesMax || !line.ends_with('\n') || line.ends_with(" \n"))
    return std::nullopt;
  const std::vector<Bytes> words = split_parts<Bytes>(line.substr(0, line.size() - 1), ' ');
  if (words.size() < 4 || words[0] != kMagic || !consists_of(words[2], kHexDigits) ||
      !consists_of(words[3], kHexDigits))
    return std::nullopt;
  Preface preface{.token = std::string(words[2]), .route = std::string(words[3])};
  if (words[1] == "END" && words.size() == 4) {
    preface.kind = Preface::Kind::kEnd;
    return preface;
  }
  if (words[1] != "CLIENT" || words.size() != 7) return std::nullopt;
  preface.tls = words[4] == "tls";
  preface.is_local = words[5] == "local";
  preface.address = words[6];
  if ((!preface.tls && words[4] != "plain") || (!preface.is_local && words[5] != "remote") ||
      !consists_of(words[6], kAddressBytes) || words[6].size() > kAddressBytesMax ||
      words[6].find(':') == Bytes::npos)
    return std::nullopt;
  return preface;
}

std::string route_prefix(Bytes token) {
  constexpr size_t kPrefixBytes = 8;
  return encode_token(hmac_sha256(token, {"route"}).substr(0, kPrefixBytes));
}

std::string encode_token(Bytes token) {
  return hex_digits({reinterpret_cast<const uint8_t*>(token.data()), token.size()});
}

bool presents_token(const Preface& preface, Bytes token) {
  return !token.empty() && same_secret(preface.token, encode_token(token));
}

}  // namespace cobnut::master_port
