// A HyperLogLog is a string in Redis's format, so GET and SET can move it between the two servers.
//
//   "HYLL" | encoding u8 (0 dense, 1 sparse) | 3 B unused | estimate u64 LE | registers
//
// The header caches the last estimate. Its highest bit is set once a register has changed. There
// are 16384 registers of 6 bits. The low 14 bits of an element's hash select a register. The
// element raises that register to the number of trailing zeros in the other 50 bits, plus one
// (Flajolet et al. 2007).
//
// The dense encoding has 12288 bytes, with register i at bit 6i, least significant bit first. The
// sparse encoding is a sequence of runs:
//
//   00nnnnnn            n+1 registers of 0
//   01nnnnnn nnnnnnnn   n+1 registers of 0, high bits first
//   1vvvvvnn            n+1 registers of v+1
//
// A string stays sparse while no value exceeds 32 and its size is within hll-sparse-max-bytes.
// Clients can overwrite the string with other commands, so it is validated as it is read. Any
// thread may call these functions. They allocate only for the caller's string.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "base/bytes.h"
#include "types/hyperloglog/register_kernels.h"

namespace cobnut::hll {

constexpr size_t kHeaderBytes = 16;
constexpr size_t kDenseBytes = kHeaderBytes + kPackedBytes;

// Returns true if the string has a valid HyperLogLog header. The other functions require that.
bool has_header(Bytes text);
bool is_dense(Bytes hll);
std::string empty();  // returns an empty sparse HyperLogLog with a valid cached estimate

// The register that an element selects, and the value to which it raises that register.
struct Rank {
  uint32_t index;
  uint8_t value;  // new value of the register, 1 to 51
};
Rank rank_of(Bytes element);

// Returns the value of one register, or -1 if the string is corrupt.
int get(Bytes hll, uint32_t index);
bool raise_dense(char* hll, Rank rank);  // returns true if the register was lower
// Raises a register if it is lower, and converts the string to dense if necessary. Returns false if
// the string is corrupt. REQUIRES: the string is sparse.
bool raise_sparse(std::string* hll, Rank rank, size_t sparse_bytes_max);
bool make_dense(std::string* hll);  // returns false if the string is corrupt

// Raises each of the kRegisters bytes of `registers` to the same register of `hll`, if that is
// higher. Returns false if `hll` is corrupt.
bool merge_into(uint8_t* registers, Bytes hll);
// Raises each register of `hll` to its value in `registers`, and converts the string to dense if
// necessary.
// REQUIRES: merge_into(registers, *hll) has succeeded.
void raise_all(std::string* hll, const uint8_t* registers, size_t sparse_bytes_max);
void set_all_dense(char* hll, const uint8_t* registers);

// Estimates the number of distinct elements. Like Redis since 4.0, it uses Ertl's estimator (New
// cardinality estimation algorithms for HyperLogLog sketches, 2017).
uint64_t estimate(const uint8_t* registers);
std::optional<uint64_t> estimate(Bytes hll);  // returns nullopt if the string is corrupt

// Describes the runs of a sparse string, as in "Z:8191 v:3,1 z:20". "z:" and "Z:" count zero
// registers, in a code of one and of two bytes. "v:" gives a value and a count of registers. A
// corrupt string is described as far as it can be read.
std::string runs_in_words(Bytes hll);

bool cached(Bytes hll, uint64_t* estimate);
void set_cached(char* hll, uint64_t estimate);
void invalidate(char* hll);

}  // namespace cobnut::hll
