// What the function of a JSON command gets. A function that meets an error leaves it in the call
// and returns, and run_json() replies with it. So a function replies only when nothing can fail.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <string>

#include "command_api/command.h"
#include "types/json/path/path.h"
#include "types/json/print.h"

namespace cobnut {

// Redis's words, also where they lack a code.
namespace err {
constexpr Bytes kJsonOtherType = "Existing key has wrong Redis type";
constexpr Bytes kJsonNoKey = "ERR could not perform this operation on a key that doesn't exist";
constexpr Bytes kJsonNoPath = "ERR Path does not exist";
constexpr Bytes kJsonNoArray = "ERR Path does not exist or not an array";
constexpr Bytes kJsonNoObject = "ERR Path does not exist or not an object";
}  // namespace err

struct JsonValues {
  Bytes packed;  // one after another
  uint32_t depth = 0;

  json::Node first() const { return json::Node(packed.begin()); }
};

// How values are replied: FORMAT.
enum class JsonFormat : uint8_t {
  kText,
  kExpand,         // as maps, arrays and scalars of RESP3
  kExpandScalars,  // containers stay text
  kResp,           // JSON.RESP
};

class JsonCall : public json::Work {
 public:
  JsonCall(Context& its_cx, const Args& its_args);

  Context& cx;
  const Args& args;

  void refuse(Bytes error) { fail(std::string(error)); }
  void refuse_arity();
  void refuse_kind(json::Kind wanted, json::Node found);

  // -- arguments. After a mistake the call has failed, and the result means nothing.
  Bytes path_text(size_t arg_index) const {  // the legacy root, if the request is shorter
    return arg_index < args.size() ? args[arg_index] : ".";
  }
  json::Path path(size_t arg_index) {
    using enum json::Dialect;
    // Cobnut's own records mean the same in all dialects.
    const json::Dialect dialect = cx.client.speaks_valkey ? kValkey
                                  : cx.client.replays     ? kRedis
                                                          : kStandard;
    const json::Path parsed = json::parse_path(path_text(arg_index), *this, dialect);
    if (dialect == kRedis && parsed.may_differ_from_redis) note_doubt();
    return parsed;
  }
  void note_doubt();  // A replayed command of Redis may have another result here.
  int64_t integer(size_t arg_index, int64_t if_absent = 0);
  JsonFormat format(Bytes name, Bytes name_of_text);
  // The result is invalid after the next call.
  JsonValues values(std::span<const Bytes> texts, const Key& key,
                    std::optional<json::FloatWidth> width = {});
  JsonValues value(size_t arg_index) {
    return values(args.argv().subspan(arg_index, 1), args.key());
  }

  // The document of an entry, which adds to the budget. Nothing: it is absent, or of another type.
  json::Node root_of(const Entry* entry);
  // The matches of a read, whose path has this text. It calls refuse_names_operator().
  json::Nodes read_matches(const json::Path& path, Bytes text, json::Node root);
  // Refuses a path without matches whose final `~` can only mean "the names of the members".
  void refuse_names_operator(const json::Path& path, Bytes text, json::Node root);
  json::Naming naming(const Key& key) const;
  uint32_t depth_max() const {
    return cx.client.replays ? json::kForeignDepthMax : json::kDepthMax;
  }

  // Reserves memory for a step that needs `scratch_bytes`, and adds `kept_bytes` to a document. The
  // kept bytes of all steps add up, since JSON.MSET writes only after its last check.
  bool reserve(size_t scratch_bytes, size_t kept_bytes);  // false: the call has failed

  // -- replies
  // Whether the client gets the forms that Redis has only in RESP3. valkey-json lacks them.
  bool has_resp3_forms() const;
  size_t reply_bytes_max() const;
  json::Buffer reply_buffer() { return json::Buffer(reply_bytes_max(), &text_memory_); }
  void refuse_long_reply();
  bool may_reply(const json::Nodes& values);  // false: the call has failed
  void reply_text(const json::Buffer& text);
  void reply_value(json::Node value, JsonFormat format);

 private:
  json::Buffer values_;
  size_t kept_bytes_ = 0, reserved_bytes_ = 0;  // the second is the part that was reserved
  size_t reply_bytes_ = 0;
  MemoryReservation text_memory_;
};

template <void (*kFunction)(JsonCall&)>
void run_json(Context& cx, Args args) {
  JsonCall call(cx, args);
  kFunction(call);
  if (call.failed()) cx.reply.error(call.error());
}

}  // namespace cobnut
