// Reads the XML of S3 and STS with expat. Attributes are skipped. Only a build with S3 has it.
// Pure, any thread.
#pragma once

#include <functional>

#include "base/bytes.h"
#include "base/result.h"

namespace cobnut::store_program::bucket {

// `path` is like "/Error/Code". `text` follows the element's last child, if it has any.
using XmlVisit = std::function<void(Bytes path, Bytes text)>;

// Calls `visit` at the end of each element. It refuses a malformed document, more than 32 levels of
// elements, and a DOCTYPE, so no entity can be declared. No error repeats the document.
Status read_xml(Bytes document, const XmlVisit& visit);

}  // namespace cobnut::store_program::bucket
