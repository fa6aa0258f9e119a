#include "server_state/lifecycle.h"

#include <utility>

#include "base/text.h"

namespace cobnut {
namespace {

constexpr std::pair<Bytes, bool StopWish::*> kStopWords[] = {
    {"save", &StopWish::save}, {"nosave", &StopWish::nosave}, {"force", &StopWish::force},
    {"now", &StopWish::now},   {"safe", &StopWish::safe},     {"failover", &StopWish::failover}};

}  // namespace

bool StopWish::add(Bytes word) {
  for (const auto& [name, field] : kStopWords) {
    if (equal_ignore_case(word, name)) return this->*field = true;
  }
  return false;
}

void StopWish::add(const StopWish& other) {
  for (const auto& [name, field] : kStopWords) this->*field |= other.*field;
}

}  // namespace cobnut
