#include "archive/format/manifest_text.h"

#include "base/format.h"
#include "base/text.h"
#include "persist/aof/files/log_format.h"

namespace cobnut::archive {
namespace {

constexpr size_t kShownNameBytesMax = 200;

std::string sum_line(Bytes lines) { return formatted("sum {}\n", aof::sum_of(lines)); }

ManifestLine take_line(Bytes& text) {
  const auto words = split_quoted(take_until(text, '\n'));
  ManifestLine line(words.value_or(std::vector<std::string>()));
  line.require(words.has_value());
  return line;
}

}  // namespace

std::string ManifestText::finish() {
  text_ += sum_line(text_);
  return std::move(text_);
}

Status read_manifest(const std::string& name, Bytes text,
                     const std::function<void(ManifestLine&)>& visit) {
  Bytes lines = text.substr(0, text.rfind("\nsum ") + 1);
  if (text.substr(lines.size()) != sum_line(lines)) return damaged(name, "its checksum is wrong");
  int format = 0;
  std::string own_name;
  if (!take_line(lines).read("cobnut-archive", format, own_name))
    return damaged(name, "it is no manifest");
  if (format > kArchiveFormat) {
    return Error{formatted("the object {} has archive format {}: use a newer version of Cobnut",
                           name, format)};
  }
  if (own_name != name)
    return damaged(name, "it has the content of " + printable(own_name, kShownNameBytesMax));
  for (size_t number = 2; !lines.empty(); number++) {
    ManifestLine line = take_line(lines);
    visit(line);
    if (line.is_malformed()) return damaged(name, formatted("line {} is malformed", number));
  }
  return Ok{};
}

Error damaged(const std::string& name, Bytes why) {
  return Error{"the object " + name + " is damaged: " + std::string(why)};
}

Error missing(const std::string& name) { return Error{"the object " + name + " is missing"}; }

}  // namespace cobnut::archive
