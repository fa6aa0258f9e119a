// Storing and showing values within the limits that the options set. On a mistake each function
// writes the error reply itself, and returns nothing (or false).
#pragma once

#include <cstdint>
#include <optional>

#include "command_api/command.h"

namespace cobnut {

// A database index within the option `databases`.
std::optional<int> database_argument(Context& cx, Bytes text);

// Stores `arg`, which is one of `args`, as a string. A big argument is not copied: its block
// becomes the value (resp/big_arg.h), unless that is compressed.
WriteResult put_string(Context& cx, Args args, const Key& key, Found found, Bytes arg,
                       int64_t expiry_ms, Event event);

// `text` is the string of `entry`, or a part of it. True: a reply may borrow the block of the value
// instead of copying the text (memory/loan.h).
bool may_lend(const Entry& entry, Bytes text);
// Replies with such a text, and borrows it if it may.
void reply_from_block(Context& cx, const Entry& entry, Bytes text);
// The same for the whole string, of any encoding.
void reply_decoded(Context& cx, const Entry& entry);  // REQUIRES: !entry.stores_text()
inline void reply_string(Context& cx, const Entry& entry) {
  if (!entry.stores_text()) return reply_decoded(cx, entry);
  if (entry.has_block()) [[unlikely]]
    return reply_from_block(cx, entry, entry.stored());
  cx.reply.bulk(entry.stored());
}

Bytes encoding_name(const Entry& entry);  // OBJECT ENCODING

}  // namespace cobnut
