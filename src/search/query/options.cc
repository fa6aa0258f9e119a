// The arguments of a command that change how its query is parsed.
#include <algorithm>

#include "base/numbers.h"
#include "search/query/parse.h"
#include "search/schema/arg_reader.h"

namespace cobnut::search {
namespace {

void read_parameters(ArgReader& reader, QueryOptions& options) {
  const std::span<const Bytes> args = reader.list(2 * kParametersMax);
  auto& parameters = options.parameters;
  if (!parameters.empty()) {
    return reader.fail("Multiple PARAMS are not allowed. Parameters can be defined only once");
  }
  if (args.empty() || args.size() % 2 != 0) {
    return reader.fail("Parameters must be specified in PARAM VALUE pairs");
  }
  for (size_t i = 0; i < args.size(); i += 2) parameters.emplace_back(args[i], args[i + 1]);
  std::sort(parameters.begin(), parameters.end());
  for (size_t i = 1; i < parameters.size(); ++i) {
    if (parameters[i - 1].first != parameters[i].first) continue;
    return reader.fail("Duplicate parameter `" + shown(parameters[i].first) + "`");
  }
}

}  // namespace

bool accept_query_option(ArgReader& reader, QueryOptions& options) {
  if (reader.accept("DIALECT")) {
    const int64_t dialect = parse_int(reader.peek()).value_or(0);
    if (dialect < 1 || dialect > kDialectMax)
      reader.fail("DIALECT requires a non negative integer >=1 and <= 4");
    options.dialect = reader.integer(1, kDialectMax);
  } else if (reader.accept("PARAMS")) {
    read_parameters(reader, options);
  } else if (reader.accept("INFIELDS")) {
    const std::span<const Bytes> names = reader.list(Definition::kFieldsMax);
    options.in_fields = std::vector<std::string>(names.begin(), names.end());
  } else if (reader.accept("LANGUAGE")) {
    options.language = reader.language("No such language");
  } else if (reader.accept("SLOP")) {
    const int64_t slop = reader.integer(-1, INT32_MAX);
    options.slop = slop < 0 ? QueryNode::kAnySlop : slop;
  } else if (reader.accept("INORDER")) {
    options.in_order = true;
  } else if (reader.accept("VERBATIM")) {
    options.verbatim = true;
  } else if (reader.accept("NOSTOPWORDS")) {
    options.no_stop_words = true;
  } else {
    return false;
  }
  return true;
}

}  // namespace cobnut::search
