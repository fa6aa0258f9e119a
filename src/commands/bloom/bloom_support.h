// What the files of BF commands share.
#pragma once

#include "base/bytes.h"

namespace cobnut {

namespace err {
constexpr Bytes kBloomAbsent = "ERR not found";
constexpr Bytes kBloomOfValkey =
    "ERR a filter of the kind valkey has no chunks: use DUMP and RESTORE";
}  // namespace err

}  // namespace cobnut
