#include "server_state/lifecycle.h"

#include <utility>

#include "base/text.h"

namespace cobnut {
namespace {

constexpr std::pair<Bytes, bool ShutdownFlags::*> kStopWords[] = {
    {"save", &ShutdownFlags::save},   {"nosave", &ShutdownFlags::nosave},
    {"force", &ShutdownFlags::force}, {"now", &ShutdownFlags::now},
    {"safe", &ShutdownFlags::safe},   {"failover", &ShutdownFlags::failover}};

}  // namespace

bool ShutdownFlags::add(Bytes word) {
  for (const auto& [name, field] : kStopWords) {
    if (equal_ignore_case(word, name)) return this->*field = true;
  }
  return false;
}

void ShutdownFlags::add(const ShutdownFlags& other) {
  for (const auto& [name, field] : kStopWords) this->*field |= other.*field;
}

}  // namespace cobnut
