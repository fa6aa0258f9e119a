// Any bytes as messages of pgoutput, as a snapshot and as follow-tables. Well-formed messages in
// any order must report each committed key, within the limits.
#include <set>
#include <string>

#include "base/assert.h"
#include "store_program/follow/pgoutput.h"
#include "store_program/follow/table_list.h"
#include "store_program/follow/xid_snapshot.h"

using namespace cobnut;
using namespace cobnut::store_program;

namespace {

constexpr BufferedLimits kLimits{.keys_max = 8, .bytes_max = 40};
constexpr uint32_t kRelation = 7;
constexpr FollowerId kSteady = 1, kVisitor = 2;

std::string number(uint64_t value, int size) {
  std::string bytes;
  while (size-- > 0) bytes += static_cast<char>(value >> (8 * size));
  return bytes;
}

std::string relation_message() {
  std::string message = "R" + number(kRelation, 4) + number(0, 2) + "d" + number(2, 2);
  for (const char name : {'a', 'b'}) message += number(1, 1) + name + '\0' + number(0, 8);
  return message;
}

// The row of the key "PART:z".
std::string row_of(const std::string& part) {
  return number(kRelation, 4) + "N" + number(2, 2) + "t" + number(part.size() + 1, 4) + part +
         " t" + number(4, 4) + "\\x7a";
}

FollowedRelations followed() {
  const PublishedKey key = {{{"a", PublishedColumn::kPadded}, {"b", PublishedColumn::kHex}}};
  return {{kRelation, {.keys = {key}, .has_rows = true}}};
}

PgoutputReader make_reader() {
  PgoutputReader reader(kLimits);
  reader.follow(kSteady, followed());
  ASSERT(reader.read(relation_message()).ok());
  return reader;
}

// Each byte lets one of four streamed transactions insert, commit or abort. Meanwhile a second
// follower comes and goes.
void check_transactions(Bytes choices) {
  PgoutputReader reader = make_reader();
  const auto send = [&](const std::string& message) { ASSERT(reader.read(message).ok()); };
  std::set<std::string> inserted[4];
  for (const uint8_t choice : choices) {
    const std::string xid = number(choice % 4, 4), part(choice / 32, 'k');
    std::set<std::string>& keys = inserted[choice % 4];
    const int action = choice / 4 % 8;
    if (action == 6) reader.follow(kVisitor, followed());
    if (action == 7) reader.forget(kVisitor);
    if (action > 1) {
      for (const std::string& message : {"S" + xid, "I" + xid + row_of(part), std::string("E")})
        send(message);
      keys.insert(part + ":z");
      continue;
    }
    send(action == 0 ? "c" + xid : ("A" + xid).append(xid));
    ASSERT(reader.has_commits() == (action == 0 && !keys.empty()));
    reader.take_commits({choice % 4u + 1, {}}, [&](FollowerId id, const Changes& changes) {
      std::set<std::string> reported;
      for (size_t i = 0; i < changes.count(); i++) reported.emplace(changes.key(i));
      ASSERT(id == kVisitor || changes.covers_all() || reported == keys);
      ASSERT(changes.count() <= kLimits.keys_max && changes.bytes() <= kLimits.bytes_max);
    });
    ASSERT(!reader.has_commits());
    keys.clear();
  }
}

void check_damaged_messages(Bytes text) {
  const std::string messages[] = {relation_message(),
                                  "U" + row_of("k"),
                                  "T" + number(1, 4) + '\0' + number(kRelation, 4),
                                  "M" + std::string(14, '\0'),
                                  "B" + std::string(20, '\0'),
                                  "S1234",
                                  "A12341234",
                                  "E",
                                  "C"};
  PgoutputReader reader = make_reader();
  for (WireReader in(text); !in.rest().empty();) {
    std::string message = messages[in.number(1) % std::size(messages)];
    const size_t at = in.number(1) % (message.size() + 1), cut = in.number(1) % 8;
    message.replace(at, cut, in.bytes(in.number(1) % 8));
    if (!reader.read(message)) return;
    reader.take_commits({INT32_MAX, {}}, [](FollowerId, const Changes&) {});
  }
}

void check_table_list(Bytes text) {
  auto items = parse_table_list(text);
  if (!items) return;
  for (const TableListItem& item : *items) {
    ASSERT(!item.readings.at(0).table.empty());
    if (!item.target) continue;
    ASSERT(item.readings.size() == 1 && !item.target->table.empty() && !item.target->key.empty());
    ASSERT(item.target->key.size() == item.readings[0].key.size());
  }
}

// A proposed path is read as it was meant, whatever its names are.
void check_path_of_name(const std::string& name) {
  if (name.empty()) return;
  for (const TableAndKey& end : {TableAndKey{{name}, {name}}, {{name, name}, {name, "b"}}}) {
    const std::string side = as_list_text(end);
    auto items = parse_table_list(side + ", " + side + " -> " + side + ", a");
    ASSERT(items.ok() && items->size() == 3 && (*items)[1].target);
    for (const TableAndKey& read : {(*items)[1].readings[0], *(*items)[1].target})
      ASSERT(read.table == end.table && read.key == end.key);
  }
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  const Bytes text(reinterpret_cast<const char*>(data), size);
  check_transactions(text);
  check_damaged_messages(text);
  (void)make_reader().read(text);

  if (const auto snapshot = parse_snapshot(text)) ASSERT(!snapshot->shows(snapshot->xmax));
  const int64_t xid = UINT32_MAX - size % 4;  // the low 32 bits wrap around
  const auto snapshot = parse_snapshot(to_text(xid) + ":" + to_text(xid + 3) + ":" + to_text(xid) +
                                       "," + to_text(xid + 2));
  for (int i = -1; i < 5; i++) ASSERT(snapshot->shows(xid + i) == (i == -1 || i == 1));

  check_table_list(text);
  check_table_list("a.b, c." + std::string(text) + " -> d.e");
  check_path_of_name(std::string(text));
  return 0;
}
