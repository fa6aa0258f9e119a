// The dump comes from the Lua of this process and never from a client, so damage in it is a bug.
#include "script/proof/bytecode.h"

#include <bit>

#include "base/assert.h"
#include "script/lua.h"

namespace cobnut::proof {
namespace {

// The signature, version, format and byte order; the sizes of int, size_t, an instruction and a
// number; whether numbers are integers.
constexpr char kDumpHeader[] = {'\x1b',
                                'L',
                                'u',
                                'a',
                                0x51,
                                0,
                                std::endian::native == std::endian::little ? 1 : 0,
                                4,
                                sizeof(size_t),
                                4,
                                sizeof(lua_Number),
                                0};

template <typename T>
T element_at(Bytes array, size_t index) {
  ASSERT(index < array.size() / sizeof(T));
  return load_as<T>(array.data() + index * sizeof(T));
}

int append_to_dump(lua_State*, const void* piece, size_t size, void* to) {
  auto& dump = *static_cast<std::string*>(to);
  if (size > Bytecode::kBytesMax - dump.size()) return 1;
  if (size > 0) dump.append(static_cast<const char*>(piece), size);
  return 0;
}

}  // namespace

Instruction Prototype::instruction(size_t pc) const { return element_at<Instruction>(code, pc); }
int Prototype::line(size_t pc) const { return element_at<int>(lines, pc); }

Bytecode::Bytecode(lua_State* lua) {
  constexpr size_t kUsualBytes = 1000, kUsualConstants = 32;
  dump_.reserve(kUsualBytes);
  constants.reserve(kUsualConstants);
  numbers.reserve(kUsualConstants);
  if (lua_dump(lua, append_to_dump, &dump_) != 0) return;
  if (!dump_.starts_with(Bytes(kDumpHeader, sizeof kDumpHeader))) return;
  unread_ = Bytes(dump_).substr(sizeof kDumpHeader);
  read_function();
  ASSERT(unread_.empty());
}

Bytes Bytecode::take(size_t bytes) {
  ASSERT(bytes <= unread_.size());
  const Bytes taken = unread_.substr(0, bytes);
  unread_.remove_prefix(bytes);
  return taken;
}

template <typename T>
size_t Bytecode::take_number() {
  return element_at<T>(take(sizeof(T)), 0);
}

Bytes Bytecode::take_string() {
  Bytes text = take(take_number<size_t>());
  if (!text.empty()) text.remove_suffix(1);  // the terminating zero
  return text;
}

// Lua's compiler limits the depth of functions to 200.
void Bytecode::read_function() {
  const size_t index = functions.size();
  functions.emplace_back();
  Prototype function;
  take_string();          // the name of the source
  take(2 * sizeof(int));  // the first and the last line
  function.upvalues = take_number<uint8_t>();
  function.parameters = take_number<uint8_t>();
  function.has_arg_table = (take_number<uint8_t>() & 1) != 0;
  function.registers = take_number<uint8_t>();
  function.code = take(take_number<uint32_t>() * sizeof(Instruction));
  function.first_constant = constants.size();
  for (size_t left = take_number<uint32_t>(); left > 0; left--) {
    const size_t type = take_number<uint8_t>();
    if (type == LUA_TBOOLEAN) take(1);
    numbers.push_back(type == LUA_TNUMBER ? element_at<lua_Number>(take(sizeof(lua_Number)), 0)
                                          : 0);
    constants.push_back(type == LUA_TSTRING ? take_string() : Bytes());
  }
  for (size_t left = take_number<uint32_t>(); left > 0; left--) {
    function.children.push_back(functions.size());
    read_function();
  }
  function.lines = take(take_number<uint32_t>() * sizeof(int));
  for (size_t locals = take_number<uint32_t>(); locals > 0; locals--) {
    take_string();
    take(2 * sizeof(int));  // its scope
  }
  for (size_t upvalues = take_number<uint32_t>(); upvalues > 0; upvalues--) take_string();
  functions[index] = std::move(function);
}

}  // namespace cobnut::proof
