// The lists of docs/reference/metrics.md, made from the tables of metrics (tools/docs). Pure.
#pragma once

#include <string>

namespace cobnut {

std::string metric_tables_markdown();

}  // namespace cobnut
