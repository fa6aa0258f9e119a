#include "types/listpack/backlen.h"

#include <cstring>
#include <optional>
#include <utility>

#include "base/numbers.h"
#include "types/listpack/listpack.h"

namespace cobnut::listpack {
namespace {

constexpr char kLongTextMark = '\xf0';
constexpr unsigned char kLastEncoding = 0xf4;  // No entry begins with a higher byte.
constexpr size_t kLongTextHeadBytes = 5;       // the mark, and the size of the text
// A backlen begins with these bytes. The rest is the same in both widths.
constexpr Bytes kWideStart{"\x00\xff", 2}, kNarrowStart{"\x7f", 1};

Bytes start_of(Backlen width) { return width == Backlen::kWide ? kWideStart : kNarrowStart; }

bool is_ambiguous_length(size_t length) {
  return length == 16383 || length == 2097151 || length == 268435455;
}

// Calls visit(offset, width) for each ambiguous backlen. It stops at the end marker, or at bytes
// that are malformed.
template <typename Visit>
void for_each_ambiguous_backlen(Bytes pack, const Visit& visit) {
  // The narrow form of the shortest entry and the end marker take kAmbiguousEntryBytesMin.
  for (size_t at = kHeaderBytes; at + kAmbiguousEntryBytesMin <= pack.size();) {
    const char* const entry = pack.data() + at;
    if (static_cast<unsigned char>(*entry) > kLastEncoding) return;
    const size_t length = kLongTextHeadBytes + load_as<uint32_t>(entry + 1);
    const size_t backlen_at = at + length;
    at += internal::entry_bytes(entry);
    if (*entry != kLongTextMark || !is_ambiguous_length(length) || backlen_at >= pack.size())
      continue;
    if (pack.substr(backlen_at).starts_with(kWideStart)) {
      visit(backlen_at, Backlen::kWide);
    } else if (pack.substr(backlen_at).starts_with(kNarrowStart)) {
      visit(backlen_at, Backlen::kNarrow);
      at--;
    }
  }
}

std::pair<int64_t, int64_t> major_and_minor(Bytes version) {
  const size_t dot = version.find('.');
  if (dot == Bytes::npos) return {};
  const Bytes rest = version.substr(dot + 1);
  return {parse_int(version.substr(0, dot)).value_or(0),
          parse_int(rest.substr(0, rest.find('.'))).value_or(0)};
}

}  // namespace

bool has_ambiguous_entry(Bytes pack) {
  bool has = false;
  for_each_ambiguous_backlen(pack, [&has](size_t, Backlen) { has = true; });
  return has;
}

Bytes with_backlen(Bytes pack, Backlen width, std::string* scratch) {
  if (pack.size() < kEmptyBytes || View(pack).bytes() != pack.size()) return pack;
  std::string changed;
  size_t copied = 0;
  for_each_ambiguous_backlen(pack, [&](size_t at, Backlen found) {
    if (found == width) return;
    if (copied == 0) changed.reserve(pack.size() + pack.size() / (kAmbiguousEntryBytesMin - 1));
    changed.append(pack.substr(copied, at - copied)).append(start_of(width));
    copied = at + start_of(found).size();
  });
  if (copied == 0) return pack;
  changed.append(pack.substr(copied));
  const auto total = static_cast<uint32_t>(changed.size());
  memcpy(changed.data(), &total, sizeof total);
  return *scratch = std::move(changed);
}

Backlen backlen_of_redis(Bytes version) {
  constexpr std::pair<int64_t, int64_t> kFirstNarrow = {8, 8};
  return major_and_minor(version) >= kFirstNarrow ? Backlen::kNarrow : Backlen::kWide;
}

// Valkey 9.2 reads both widths.
Backlen backlen_of_valkey(Bytes version) {
  constexpr std::pair<int64_t, int64_t> kOnlyNarrow = {9, 1};
  return major_and_minor(version) == kOnlyNarrow ? Backlen::kNarrow : Backlen::kWide;
}

}  // namespace cobnut::listpack
