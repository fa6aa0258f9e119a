// Vectors as keys and queries have them: the little-endian bytes of one of six types. This file
// checks them, makes them from numbers or texts, and computes the distances that replies show.
//
// Any thread, no state. Each function takes time in proportion to the dimensions.
#pragma once

#include <span>
#include <string>

#include "base/bytes.h"
#include "base/result.h"
#include "search/schema/vector_options.h"

namespace cobnut::search {

// It has the field's size, and each element is a number of at most 1e150, so that no sum of squares
// overflows. All other functions of this directory require valid vectors.
bool is_valid_vector(const VectorOptions& options, Bytes vector);

// Appends a number of a JSON array, rounded to the type. False: the type cannot hold it.
bool append_element(VectorType type, double number, std::string& vector);

// A vector may also be a text as pgvector prints it: "[1,-2.5,3e-07]".
// Whether a hash's field or a parameter is meant as such a text. One of the binary size must be
// valid. Read as floats, it would end with an element above 1e17.
bool is_vector_text(const VectorOptions& options, Bytes value);

// Returns a valid vector. A number may have spaces around it. An error shows no part of the text.
Result<std::string> parse_vector_text(const VectorOptions& options, Bytes text);

// Converts the first `numbers.size()` elements.
void read_elements(VectorType type, Bytes vector, std::span<double> numbers);

// L2 is squared. IP and cosine are 1 minus the product; the cosine of a zero vector is 0. As in
// Redis, the result has the precision of a float unless the type is FLOAT64. It is never NaN.
double exact_distance(const VectorOptions& options, Bytes a, Bytes b);

// The cosine takes a vector for zero if its squares add up to less. Such sums have lost precision.
constexpr double kSquaresMin = 1e-290;

}  // namespace cobnut::search
