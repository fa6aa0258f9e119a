// Random numbers. secure_random() asks the operating system, for names and seeds. fast_random() is
// for choices that nobody gains by guessing, as in RANDOMKEY. Any thread.
#pragma once

#include <cstdint>
#include <string>

namespace cobnut {

uint64_t secure_random();
std::string random_hex(size_t digits);  // hex digits drawn from secure_random()
uint64_t fast_random();  // one generator a thread (splitmix64), seeded by secure_random()

}  // namespace cobnut
