// Any bytes as the header Host, as a node's INFO, and as a key on its way into the console's JSON.
#include <cstddef>
#include <cstdint>

#include "base/assert.h"
#include "base/text.h"
#include "http/cluster/node_report.h"
#include "http/json.h"
#include "http/keys/key_names.h"
#include "http/keys/key_sizes.h"
#include "http/permission.h"

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  using namespace cobnut;
  const Bytes bytes(reinterpret_cast<const char*>(data), size);
  static const Options options;
  const auto refusal =
      http::refuse_console({.host = std::string(bytes), .is_local = true}, options, {});
  ASSERT(!refusal || refusal->status == http::HttpStatus::kForbidden);

  const std::string link = http::link_of_key(bytes);
  ASSERT(printable(link) == link && percent_decoded(link) == bytes);
  ASSERT(percent_decoded(bytes).size() <= size);

  http::KeySizes sizes;
  sizes.add(bytes, 0, "string", 1);
  const std::string text = http::Json(sizes.largest().at(0).name).text();
  ASSERT(is_utf8(text) && text.front() == '"' && text.back() == '"');
  for (size_t i = 1; i + 1 < text.size(); i++) {
    ASSERT(static_cast<unsigned char>(text[i]) >= ' ' && text[i] != '"');
    if (text[i] != '\\') continue;
    i++;
    ASSERT(i + 1 < text.size() && (text[i] == '"' || text[i] == '\\'));
  }

  ASSERT(http::parse_node_report(bytes).console_ip.size() <= http::NodeReport::kTextBytesMax);
  return 0;
}
