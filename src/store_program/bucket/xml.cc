#ifdef COBNUT_HAS_S3

#include "store_program/bucket/xml.h"

#include <expat.h>

#include <algorithm>
#include <charconv>
#include <memory>

#include "base/format.h"
#include "base/numbers.h"
#include "base/text_file.h"
#include "base/utf8.h"

namespace cobnut::store_program::bucket {
namespace {

constexpr int kXmlDepthMax = 32;  // The replies of S3 and STS have four levels.

// A key may have characters that XML 1.0 forbids, and S3 lists it anyway, as in "a&#x1;". So that
// one such key does not fail a listing, these pass through expat as instructions: "a<?char 1?>".
std::string with_forbidden_characters_wrapped(Bytes rest) {
  std::string wrapped;
  while (!rest.empty()) {
    uint32_t code = static_cast<uint8_t>(rest[0]);
    size_t size = 1;
    if (rest.starts_with("&#")) {
      const bool is_hex = rest.starts_with("&#x");
      const char* const end = rest.data() + rest.size();
      const char* const after =
          std::from_chars(rest.data() + (is_hex ? 3 : 2), end, code, is_hex ? 16 : 10).ptr;
      size = after - rest.data() + (after != end && *after == ';' ? 1 : 0);
    }
    const Bytes piece = rest.substr(0, size);
    const bool is_control = code < ' ' && code != '\t' && code != '\n' && code != '\r';
    const bool is_whole = size == 1 || piece.ends_with(';');
    if (is_whole && (is_control || code == 0xfffe || code == 0xffff)) {
      wrapped.append("<?char ").append(to_text(code)).append("?>");
    } else {
      wrapped += piece;
    }
    rest.remove_prefix(size);
  }
  return wrapped;
}

// Expat passes this state to the handlers below.
struct XmlReading {
  XML_Parser parser;
  const XmlVisit& visit;
  std::string path, text, refusal;
  int depth = 0;

  static XmlReading& of(void* state) { return *static_cast<XmlReading*>(state); }
  void refuse(const std::string& cause) {
    refusal = cause;
    XML_StopParser(parser, XML_FALSE);
  }
};

void on_element_start(void* state, const char* name, const char** /*attributes*/) {
  XmlReading& reading = XmlReading::of(state);
  reading.path.append("/").append(name);
  reading.text.clear();
  if (++reading.depth > kXmlDepthMax)
    reading.refuse(formatted("the XML has more than {} levels", kXmlDepthMax));
}

void on_element_end(void* state, const char* /*name*/) {
  XmlReading& reading = XmlReading::of(state);
  reading.visit(reading.path, reading.text);
  reading.path.resize(reading.path.rfind('/'));
  reading.text.clear();
  reading.depth--;
}

void on_xml_text(void* state, const char* text, int size) {
  XmlReading::of(state).text.append(text, size);
}

void on_instruction(void* state, const char* target, const char* data) {
  if (Bytes(target) != "char") return;
  const auto code = static_cast<uint16_t>(parse_uint(data).value_or(0));
  char encoded[4];
  XmlReading::of(state).text.append(encoded, put_utf8(encoded, code));
}

void on_doctype(void* state, const char*, const char*, const char*, int) {
  XmlReading::of(state).refuse("the XML has a DOCTYPE");
}

}  // namespace

Status read_xml(Bytes document, const XmlVisit& visit) {
  // S3 sends blanks to keep a slow request alive, but XML allows none before its declaration.
  if (document.starts_with(kByteOrderMark)) document.remove_prefix(kByteOrderMark.size());
  document.remove_prefix(std::min(document.find_first_not_of(" \t\r\n"), document.size()));
  const std::string xml = with_forbidden_characters_wrapped(document);

  const std::unique_ptr<XML_ParserStruct, void (*)(XML_Parser)> parser(XML_ParserCreate("UTF-8"),
                                                                       XML_ParserFree);
  ASSERT(parser != nullptr);
  XmlReading reading{.parser = parser.get(), .visit = visit};
  XML_SetUserData(parser.get(), &reading);
  XML_SetElementHandler(parser.get(), on_element_start, on_element_end);
  XML_SetCharacterDataHandler(parser.get(), on_xml_text);
  XML_SetProcessingInstructionHandler(parser.get(), on_instruction);
  XML_SetStartDoctypeDeclHandler(parser.get(), on_doctype);
  if (XML_Parse(parser.get(), xml.data(), static_cast<int>(xml.size()), XML_TRUE) == XML_STATUS_OK)
    return Ok{};
  if (!reading.refusal.empty()) return Error{reading.refusal};
  const std::string cause = XML_ErrorString(XML_GetErrorCode(parser.get()));
  return Error{"the XML is malformed: " + cause};
}

}  // namespace cobnut::store_program::bucket

#endif  // COBNUT_HAS_S3
