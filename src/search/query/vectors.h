// The parts of a query that name a vector: KNN and VECTOR_RANGE.
#pragma once

#include "search/query/attributes.h"
#include "search/query/token_reader.h"

namespace cobnut::search {

// Reads what follows the "=>" after the filter, with its attributes.
VectorQuery read_knn(TokenReader& in);

// Reads what follows "@name:[VECTOR_RANGE", without its attributes.
QueryNode read_vector_range(TokenReader& in, const Token& name);

// False: the attribute is not about vectors.
bool apply_vector_attribute(const Attribute& attribute, VectorQuery& query);

}  // namespace cobnut::search
