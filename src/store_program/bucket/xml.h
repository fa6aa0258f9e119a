// Reads the part of XML that S3 and STS send. There is no DTD, so nothing expands. Attributes are
// skipped. Pure, any thread.
#pragma once

#include <functional>

#include "base/bytes.h"

namespace cobnut::store_program::bucket {

// `path` is like "/Error/Code". `text` follows the element's last child, if it has any.
using XmlVisit = std::function<void(Bytes path, Bytes text)>;

// Calls `visit` at the end of each element. False: the document is malformed or incomplete.
[[nodiscard]] bool read_xml(Bytes document, const XmlVisit& visit);

}  // namespace cobnut::store_program::bucket
