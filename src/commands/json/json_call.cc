#include "commands/json/json_call.h"

#include <algorithm>

#include "base/errors.h"
#include "base/numbers.h"
#include "base/text.h"
#include "commands/client_library.h"
#include "commands/command_memory.h"
#include "server_state/server.h"
#include "types/json/document.h"
#include "types/json/pack.h"

namespace cobnut {
namespace {

// In Redis 8.10, `$.o~` selects the member names of the object `$.o`. Here it is the member "o~".
bool asks_for_names(const json::Path& path, Bytes text, json::Node root, json::Work& work) {
  if (path.is_legacy || !text.ends_with('~') || !root || work.failed()) return false;
  text.remove_suffix(1);
  if (text.ends_with('.')) return false;  // The whole name is "~".
  bool has_member = false, has_object = false;
  const auto note = [&](const json::Location& match) {
    has_object |= match.value.is(json::Kind::kObject);
  };
  work.refunded([&] { has_member = !json::select_values(path, root, work).empty(); });
  if (has_member) return false;
  work.refunded([&] {
    json::each_match(json::parse_path(text, work, path.dialect), root, work, json::Keep::kAll,
                     note);
  });
  return has_object;
}

}  // namespace

JsonCall::JsonCall(Context& its_cx, const Args& its_args)
    : Work(!its_cx.client.replays), cx(its_cx), args(its_args) {
  draw_on(cx.server.query_budget);
}

void JsonCall::refuse_arity() {
  refuse("ERR wrong number of arguments for '" + std::string(cx.spec.name) + "' command");
}

void JsonCall::refuse_kind(json::Kind wanted, json::Node found) {
  refuse("WRONGTYPE wrong type of path value - expected " + std::string(kind_name(wanted)) +
         " but found " + std::string(kind_name(found.kind())));
}

void JsonCall::note_doubt() {
  if (cx.spec.flags & kWrite) cx.server.replication.unsure_json_commands.fetch_add(1);
}

// ---- arguments

int64_t JsonCall::integer(size_t arg_index, int64_t if_absent) {
  const std::optional<int64_t> number =
      arg_index < args.size() ? parse_int(args[arg_index]) : if_absent;
  if (!number) refuse("Couldn't parse as integer");
  return number.value_or(0);
}

JsonFormat JsonCall::format(Bytes name, Bytes name_of_text) {
  const bool expands = equal_ignore_case(name, "expand"),
             is_text = equal_ignore_case(name, name_of_text);
  if (!expands && !is_text && !equal_ignore_case(name, "expand1")) refuse("ERR wrong reply format");
  if (cx.reply.resp() == 2 && !cx.client.replays)
    refuse("ERR FORMAT argument is not supported on RESP2");
  return is_text ? JsonFormat::kText : expands ? JsonFormat::kExpand : JsonFormat::kExpandScalars;
}

JsonValues JsonCall::values(std::span<const Bytes> texts, const Key& key,
                            std::optional<json::FloatWidth> width) {
  const json::PackOptions how{(cx.spec.flags & kWrite) ? naming(key) : json::Naming(), depth_max(),
                              width};
  values_.cut(0);
  uint32_t deepest = 0;
  for (const Bytes text : texts) {
    if (!reserve(json::pack_memory_bytes(text), text.size())) return JsonValues();
    Result<uint32_t> depth = json::pack(text, how, values_);
    if (!depth.ok()) {
      refuse("ERR " + depth.error());
      return JsonValues();
    }
    deepest = std::max(deepest, *depth);
  }
  return {values_.bytes(), deepest};
}

json::Node JsonCall::root_of(const Entry* entry) {
  if (entry == nullptr) return {};
  if (entry->type() != Type::kJson) {
    refuse(err::kJsonOtherType);
    return json::Node();
  }
  const json::Node root = json::root_of(*entry);
  allow_for(root.whole_size());
  return root;
}

json::Nodes JsonCall::read_matches(const json::Path& path, Bytes text, json::Node root) {
  json::Nodes matches = json::select_values(path, root, *this);
  if (matches.empty()) refuse_names_operator(path, text, root);
  return matches;
}

void JsonCall::refuse_names_operator(const json::Path& path, Bytes text, json::Node root) {
  if (cx.client.replays || !asks_for_names(path, text, root, *this)) return;
  refuse(
      "ERR the operator '~' is not supported: use JSON.OBJKEYS for the names of members, or "
      "['name~'] for a member whose name ends in '~'");
}

json::Naming JsonCall::naming(const Key& key) const {
  return {cx.server.options.current().json_shared_names, key.position};
}

bool JsonCall::reserve(size_t scratch_bytes, size_t kept_bytes) {
  kept_bytes_ += kept_bytes;
  if (scratch_bytes + kept_bytes_ - reserved_bytes_ <= MemoryReservation::kUncheckedBytes)
    return !failed();
  reserved_bytes_ = kept_bytes_;
  if (has_limits() && !try_reserve_for_write(cx, scratch_bytes + kept_bytes_, kept_bytes_))
    refuse(no_spare_memory_error());
  return !failed();
}

// ---- replies

bool JsonCall::has_resp3_forms() const { return cx.reply.resp() > 2 && !is_glide(cx.client); }

size_t JsonCall::reply_bytes_max() const {
  return static_cast<size_t>(cx.server.options.current().proto_max_bulk_len);
}

void JsonCall::refuse_long_reply() {
  if (text_memory_.is_refused()) return refuse(no_spare_memory_error());
  refuse("ERR the reply is longer than proto-max-bulk-len, or than the memory that is left");
}

bool JsonCall::may_reply(const json::Nodes& values) {
  for (const json::Node value : values) reply_bytes_ += value.whole_size();
  if (reply_bytes_ > reply_bytes_max()) refuse_long_reply();
  return !failed();
}

void JsonCall::reply_text(const json::Buffer& text) {
  if (text.failed()) refuse_long_reply();
  text_memory_.release();
  if (!failed()) cx.reply.bulk(text.bytes());
}

void JsonCall::reply_value(json::Node value, JsonFormat format) {
  using enum json::Kind;
  Reply& reply = cx.reply;
  if (!value) return reply.null();
  if (format == JsonFormat::kText ||
      (format == JsonFormat::kExpandScalars && value.is_container())) {
    MemoryReservation memory;
    json::Buffer text(UINT32_MAX, &memory);
    json::print(text, value);
    memory.release();
    return text.failed() ? reply.error(no_spare_memory_error()) : reply.bulk(text.bytes());
  }
  const bool is_resp = format == JsonFormat::kResp, is_object = value.is(kObject);
  if (value.is(kNull)) return reply.null();
  if (value.is(kString)) return reply.bulk(value.text());
  if (value.is(kInteger) && value.integer() <= INT64_MAX)
    return reply.integer(static_cast<int64_t>(value.integer()));
  if (value.is_number())
    return is_resp && !has_resp3_forms() ? reply.bulk(format_double(value.real()))
                                         : reply.real(value.real());
  if (value.is(kBoolean))
    return is_resp ? reply.simple(value.boolean() ? "true" : "false")
                   : reply.boolean(value.boolean());
  if (is_resp) {
    reply.array(1 + size_t{value.count()} * (is_object ? 2 : 1));
    reply.simple(is_object ? "{" : "[");
  } else {
    is_object ? reply.map(value.count()) : reply.array(value.count());
  }
  each_child(value, [&](const json::Child& child) {
    if (is_object) reply.bulk(child.name());
    reply_value(child.value, format);
    return true;
  });
}

}  // namespace cobnut
