// A few commands, for the tests and the fuzz target of this directory.
#pragma once

#include "acl/catalog.h"

namespace cobnut::acl::testing {

constexpr size_t kGet = 0, kSet = 1, kSelect = 2, kConfig = 3, kConfigGet = 4, kConfigSet = 5;

inline const Catalog& catalog() {
  static const Catalog few{.commands = {{"get", {kGet, 0b1}},
                                        {"set", {kSet, 0b10}},
                                        {"select", {kSelect, 0b100}},
                                        {"config", {kConfig, 0b111000}},
                                        {"config|get", {kConfigGet, 0b10000}},
                                        {"config|set", {kConfigSet, 0b100000}}},
                           .categories = {{"string", 0b11}, {"fast", 0b101}}};
  return few;
}

}  // namespace cobnut::acl::testing
