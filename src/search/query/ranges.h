// The operands of a query that name numbers: numeric ranges, comparisons and circles.
#pragma once

#include "search/query/token_reader.h"

namespace cobnut::search {

QueryNode read_range(TokenReader& in, const Token& name);       // reads what follows "@name:["
QueryNode read_comparison(TokenReader& in, const Token& name);  // reads what follows "@name"

}  // namespace cobnut::search
