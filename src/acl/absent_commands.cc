#include "acl/absent_commands.h"

#include <algorithm>

namespace cobnut::acl {
namespace {

// Each name has a blank before and after it.
constexpr Bytes kAbsentNames =
    " @array @cms @cuckoo @tdigest @timeseries @topk"
    " arcount ardel ardelrange arget argetrange argrep arinfo arinsert arlastitems arlen armget"
    " armset arnext arop arring arscan arseek arset"
    " cluster|migration module|load module|loadex module|unload sflush trimslots"
    " vadd vcard vdim vemb vgetattr vinfo vismember vlinks vrandmember vrange vrem vsetattr vsim ";

// The commands of a module begin alike.
constexpr Bytes kModulePrefixes[] = {"bf.",     "cf.",      "cms.",        "ft.",   "_ft.", "json.",
                                     "search.", "tdigest.", "timeseries.", "topk.", "ts."};

}  // namespace

bool is_absent(Bytes name, const Catalog& catalog) {
  const bool is_here = name.starts_with('@') ? catalog.categories.contains(name.substr(1))
                                             : catalog.commands.contains(name);
  if (is_here) return false;
  return kAbsentNames.find(" " + std::string(name) + " ") != Bytes::npos ||
         std::ranges::any_of(kModulePrefixes,
                             [&](Bytes prefix) { return name.starts_with(prefix); });
}

}  // namespace cobnut::acl
