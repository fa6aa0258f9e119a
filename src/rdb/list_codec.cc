// Lists: their nodes are listpacks, as Redis's are, and are written as they stand.
#include "rdb/codec.h"
#include "rdb/elements.h"
#include "rdb/outline.h"
#include "types/list/list_builder.h"
#include "types/list/list_value.h"

namespace cobnut::rdb {
namespace {

// An ambiguous element is alone in its node (list.h). As a plain node it has no backlen.
static_assert(kListBlobBytesMax < listpack::kAmbiguousEntryBytesMin);
void save_node(Writer& out, listpack::View pack) {
  DEBUG_ASSERT(pack.count() == 1 || !listpack::has_ambiguous_entry(pack.pack()));
  const bool is_plain = pack.count() == 1 && listpack::has_ambiguous_entry(pack.pack());
  out.length(is_plain ? kNodePlain : kNodePacked);
  out.text(is_plain ? pack.get(pack.first()).bytes : pack.pack());
}

const ListNode& node_at(const char* block) { return *reinterpret_cast<const ListNode*>(block); }

void fill_node(Writer& out, const Gap& gap) {
  compression::BlockLease lease;
  lease.bypass_cache();
  save_node(out, node_at(gap.block).read(lease));
}

bool save_list(Writer& out, const Entry& entry, int64_t) {
  if (const Collection* const list = entry.collection()) {
    out.expect(plain_collection_bytes(entry));
    outline_list(out, *list, [&out](const Gap& gap) { gap.fill(out); });
  } else {
    out.type(ValueType::kListQuicklist2);
    out.length(1);
    save_node(out, listpack::View(entry.bytes()));
  }
  return true;
}

void digest_list(Digest& digest, const Entry& entry, int64_t) {
  char digits[kIntTextMax];
  for (ListCursor at(entry, 0); !at.done(); at.next()) digest.mix(at.value().text(digits));
}

bool load_list(Reader& in, ValueType type, const Options& options, Loaded& loaded) {
  ListBuilder list(loaded.keyspace.heap(), List::limit_of(options.list_max_listpack_size),
                   loaded.plain_depths.list);
  const auto add = [&](const listpack::Value& value) {
    return list.add(value.is_integer ? listpack::Element(value.integer)
                                     : listpack::Element(value.bytes));
  };
  // Nodes like ours are taken as they are.
  const auto take_node = [&](listpack::View node) {
    if (!list.add_pack(node) && !visit_listpack(node.pack(), add)) in.fail();
    if (loaded.plain_depths.list != 0) in.forget_read();
    return true;
  };
  if (!visit_elements(in, type, add, take_node)) return false;
  if (list.size() == 0) return loaded.nothing();
  loaded.value = list.take(&loaded.bytes);
  return true;
}

}  // namespace

void outline_list(Writer& out, const Collection& value, const AtGap& at_gap) {
  const auto& list = static_cast<const List&>(value);
  out.type(ValueType::kListQuicklist2);
  out.length(list.nodes());
  for (ListNode* node = list.first(); node != nullptr; node = list.next(node)) {
    at_gap({.write = fill_node,
            .block = reinterpret_cast<const char*>(node),
            .compressed_bytes = node->is_compressed() ? node->block_bytes : 0});
  }
}

const Codec kListCodec = {
    .type = Type::kList,
    .reads = reads({ValueType::kList, ValueType::kListZiplist, ValueType::kListQuicklist,
                    ValueType::kListQuicklist2}),
    .save = save_list,
    .digest = digest_list,
    .load = load_list,
};

}  // namespace cobnut::rdb
