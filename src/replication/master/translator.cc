#include "replication/master/translator.h"

#include <sys/uio.h>

#include <algorithm>

#include "base/log.h"
#include "base/numbers.h"
#include "base/text.h"
#include "replication/master/converter.h"

namespace cobnut::replication {
namespace {

constexpr Bytes kLineEnd = "\r\n";
constexpr size_t kCountLineMax = 1 + kIntTextMax + kLineEnd.size();  // bytes of "$12\r\n"
constexpr size_t kCommandNameMax = 64 << 10;                         // bytes
constexpr size_t kHiddenHeadMax = 64;  // bytes: the mark, a count, and the longest hidden name
constexpr size_t kTranslatedAtOnce = 256 << 10;  // bytes

}  // namespace

// Reads the parts of a request. After the first part that is cut or malformed, it reads nothing.
class Translator::Scanner {
 public:
  explicit Scanner(Bytes bytes) : bytes_(bytes) {}

  bool ok() const { return !is_cut_ && !is_malformed_; }
  bool is_malformed() const { return is_malformed_; }
  size_t at() const { return at_; }

  // Reads "*3\r\n" or "$12\r\n".
  uint64_t count(char mark) {
    if (!ok()) return 0;
    const Bytes line = bytes_.substr(at_, kCountLineMax);
    const size_t end = line.find(kLineEnd);
    const bool fits_mark = line.empty() || line[0] == mark;
    is_cut_ = fits_mark && end == Bytes::npos && line.size() < kCountLineMax;
    if (is_cut_) return 0;
    const bool is_line = fits_mark && end != Bytes::npos;
    const int64_t number = is_line ? parse_int(line.substr(1, end - 1)).value_or(-1) : -1;
    is_malformed_ = number < 0;
    if (is_malformed_) return 0;
    at_ += end + kLineEnd.size();
    return static_cast<uint64_t>(number);
  }

  Bytes text(size_t size) {
    is_cut_ |= ok() && bytes_.size() - at_ < size;
    if (!ok()) return {};
    return bytes_.substr(std::exchange(at_, at_ + size), size);
  }

  Head head() {
    const uint64_t argc = count('*'), size = count('$');
    is_malformed_ |= ok() && (argc == 0 || size > kCommandNameMax);
    const Bytes name = text(size);
    text(kLineEnd.size());
    return {argc, name};
  }

 private:
  const Bytes bytes_;
  size_t at_ = 0;
  bool is_cut_ = false, is_malformed_ = false;
};

void Translator::translate(Backlog::Reader& reader, std::string& out) {
  iovec piece{};
  while (out.empty() && refused_ == 0 && reader.next({&piece, 1}) > 0) {
    const size_t size = std::min(piece.iov_len, kTranslatedAtOnce);
    translate({static_cast<const char*>(piece.iov_base), size}, out);
    reader.advance(size);
  }
}

void Translator::translate(Bytes bytes, std::string& out) {
  std::string joined = std::exchange(held_, {});
  if (!joined.empty()) bytes = joined.append(bytes);
  while (!bytes.empty() && refused_ == 0) {
    if (to_copy_ > 0) {
      const size_t size = std::min<uint64_t>(to_copy_, bytes.size());
      out.append(bytes.substr(0, size));
      bytes.remove_prefix(size);
      to_copy_ -= size;
    } else if (to_drop_ > 0) {
      bytes.remove_prefix(1);
      to_drop_--;
    } else if (args_left_ == 0 && bytes[0] == '\n') {
      bytes.remove_prefix(1);
      empty_lines_++;
    } else if (!(args_left_ > 0 ? take_arg(bytes, out) : take_command(bytes, out))) {
      held_ = bytes;
      return;
    }
  }
}

bool Translator::take_arg(Bytes& bytes, std::string& out) {
  Scanner scanner(bytes);
  const uint64_t size = scanner.count('$');
  if (!scanner.ok()) return give_up(scanner, out);
  to_copy_ = scanner.at() + size + kLineEnd.size();
  args_left_--;
  return true;
}

bool Translator::take_command(Bytes& bytes, std::string& out) {
  Scanner outer(bytes);
  const Head head = outer.head();
  const size_t head_bytes = outer.at();
  const bool may_hide = head.argc == 2 && head.name == "ECHO";
  const uint64_t arg_bytes = may_hide ? outer.count('$') : 0;
  const size_t arg_at = outer.at();
  Scanner inner(outer.text(std::min<uint64_t>(arg_bytes, kHiddenHeadMax)));
  if (!outer.ok()) return give_up(outer, out);

  const Bytes mark = inner.text(Converter::kHiddenMark.size());
  const Head hidden = inner.head();
  if (inner.ok()) refused_ = losses_of(mark, hidden.name) & target_.refused_losses;
  if (refused_ != 0) return true;
  if (inner.ok() && unwraps(mark, hidden.name)) {
    to_copy_ = arg_bytes - inner.at();
    to_drop_ = kLineEnd.size();
    write_head(hidden, arg_at + inner.at() + to_drop_, out);
    bytes.remove_prefix(arg_at + inner.at());
    return true;
  }
  args_left_ = head.argc - 1;
  if (empty_lines_ == 0 && target_.renames.is_empty()) {
    to_copy_ = head_bytes;
  } else {
    write_head(head, head_bytes, out);
    bytes.remove_prefix(head_bytes);
  }
  return true;
}

// A replica has asked for an offset inside of a command, or a master has sent something odd. The
// replica gets those bytes as they are. False: the bytes were only cut.
bool Translator::give_up(const Scanner& scanner, std::string& out) {
  if (!scanner.is_malformed()) return false;
  log::warning("replication",
               "the stream for replica {} is not made of commands, so it is no longer translated",
               target_.name);
  out.append(std::exchange(empty_lines_, 0), '\n');
  to_copy_ = UINT64_MAX;
  return true;
}

// Writes exactly `room` bytes, and as many more as there were empty lines.
void Translator::write_head(const Head& head, size_t room, std::string& out) {
  const auto text_with = [&head](Bytes name) {
    std::string text = "*" + std::to_string(head.argc) + "\r\n$" + std::to_string(name.size());
    return text.append(kLineEnd).append(name).append(kLineEnd);
  };
  room += std::exchange(empty_lines_, 0);
  std::string text = text_with(target_.renames.name_of(head.name));
  if (target_.counts_offsets) {
    if (text.size() > room) text = text_with(head.name);
    out.append(room - text.size(), '\n');
  }
  out.append(text);
}

// Whether a hidden command comes out of its ECHO.
bool Translator::unwraps(Bytes mark, Bytes command) const {
  if (mark == Converter::kFallbackMark) return !target_.knows_extended_streams;
  if (mark == Converter::kStreamMark) return target_.knows_extended_streams;
  return mark == Converter::kHiddenMark && Converter::is_field_ttl_command(command) &&
         target_.knows_field_ttls;
}

// What the replica misses of a hidden command.
rdb::Losses Translator::losses_of(Bytes mark, Bytes command) const {
  if (mark == Converter::kFallbackMark || mark == Converter::kStreamMark)
    return target_.knows_extended_streams ? 0 : rdb::kLostStreamState;
  const auto is = [command](Bytes name) { return equal_ignore_case(command, name); };
  const bool loses_ttl =
      is("spexpireat") || is("zpexpireat") || (is("hpexpireat") && !target_.knows_field_ttls);
  return mark == Converter::kHiddenMark && loses_ttl ? rdb::kLostTtls : 0;
}

}  // namespace cobnut::replication
