#include "base/format.h"

namespace cobnut {

std::string formatted_unchecked(Bytes format, std::format_args args) {
  return std::vformat(format, args);
}

}  // namespace cobnut
