#include "base/text_file.h"

#include <iconv.h>

namespace cobnut {

// UCS-2 is UTF-16 without the characters beyond U+FFFF. glibc has it built in, while its UTF-16 is
// a plugin that a host may lack.
Result<std::string> decode_text_file(Bytes bytes) {
  std::string text(bytes);
  if (bytes.size() % 2 == 0 && (bytes.starts_with("\xff\xfe") || bytes.starts_with("\xfe\xff"))) {
    iconv_t converter = iconv_open("UTF-8", bytes[0] == '\xff' ? "UCS-2LE" : "UCS-2BE");
    text.resize(bytes.size() / 2 * 3);
    char *from = const_cast<char*>(bytes.data()), *to = text.data();
    size_t left = bytes.size(), room = text.size();
    if (converter != reinterpret_cast<iconv_t>(-1)) {
      iconv(converter, &from, &left, &to, &room);
      iconv_close(converter);
    }
    if (left > 0) return Error{"is written in UTF-16: save it as UTF-8"};
    text.resize(text.size() - room);
  }
  if (text.starts_with(kByteOrderMark)) text.erase(0, kByteOrderMark.size());
  return text;
}

}  // namespace cobnut
