// A document is one string. It is written as JSON text, which Redis and Valkey both read.
#include <algorithm>
#include <utility>

#include "base/random.h"
#include "rdb/codec.h"
#include "rdb/module_fields.h"
#include "rdb/outline.h"
#include "types/json/document.h"
#include "types/json/pack.h"
#include "types/json/print.h"

namespace cobnut::rdb {
namespace {

bool save_json(Writer& out, const Entry& entry, int64_t) {
  ModuleWriter fields(out, kJsonTextId);
  fields.text(json::text_of(json::root_of(entry)));
  fields.end();
  return true;
}

void digest_json(Digest& digest, const Entry& entry, int64_t) {
  digest.mix(json::text_of(json::root_of(entry)));
}

// The key is not known here, so each document counts as one of another key.
bool load_json(Reader& in, ValueType, const Options& options, Loaded& loaded) {
  ModuleReader fields(in);
  const Bytes text = fields.text(&loaded.bytes);
  if (!fields.end()) return false;
  const json::PackOptions how{{options.json_shared_names, fast_random()}, json::kForeignDepthMax};
  json::Buffer packed;
  if (fields.id() == kJsonTextId ? !json::pack(text, how, packed)
                                 : !json::pack_cbor(text, how, packed))
    return false;
  loaded.value = json::value_of(packed.bytes(), loaded.keyspace.heap());
  loaded.value.bytes = loaded.bytes = loaded.value.bytes;
  return true;
}

// ---- the outline

void fill_text_length(Writer& out, const Gap& gap) { out.length(gap.bytes); }

// A block may begin or end inside a character, since only single bytes get escapes.
void fill_string_block(Writer& out, const Gap& gap) {
  json::Buffer quoted;
  json::print_string(quoted, {gap.block, gap.bytes});
  ASSERT(!quoted.failed());
  out.raw(quoted.bytes().substr(1, quoted.size() - 2));
}

// Prints these children with commas between them. `print_branch` prints a child that is a branch,
// after `text` has got all that precedes it.
template <typename PrintBranch>
void print_run(json::Buffer& text, Bytes run, bool has_names, PrintBranch print_branch) {
  json::each_in_run(run, has_names, [&](const json::Child& child) {
    if (child.begin != run.data()) text.append(',');
    if (has_names) {
      json::print_string(text, child.name());
      text.append(':');
    }
    if (child.value.is_branch()) {
      print_branch(child.value);
    } else {
      json::print(text, child.value);
    }
    return true;
  });
  ASSERT(!text.failed());
}

template <bool kHasNames>
void fill_json_leaf(Writer& out, const Gap& gap) {
  json::Buffer text;
  print_run(text, {gap.block, gap.bytes}, kHasNames,
            [](json::Node) { ASSERT(!"a leaf with a branch is no gap"); });
  out.raw(text.bytes());
}

// A leaf that points to branches is a part of the outline. Each other leaf is a gap.
class DocumentOutliner {
 public:
  DocumentOutliner(Writer& out, const AtGap& at_gap) : out_(out), at_gap_(at_gap) {}

  void add_branch(json::Node value) {
    if (value.is(json::Kind::kString)) {
      add_string(value.text());
    } else {
      add_container(*value.branch());
    }
  }
  void flush() {
    ASSERT(!text_.failed());
    out_.raw(text_.bytes());
    text_.cut(0);
  }

 private:
  void add_gap(const Gap& gap) {
    flush();
    at_gap_(gap);
  }

  void add_string(Bytes text) {
    constexpr size_t kStep = json::Document::kStringBlockBytes;
    text_.append('"');
    for (size_t at = 0; at < text.size(); at += kStep) {
      const size_t bytes = std::min(text.size() - at, kStep);
      add_gap({.write = fill_string_block, .block = &text[at], .bytes = bytes});
    }
    text_.append('"');
  }

  void add_container(const json::Branch& branch) {
    text_.append(branch.is_object ? '{' : '[');
    bool is_first = true;
    for (const json::BranchLeaf& leaf : branch.leaves) {
      if (leaf.count == 0) continue;
      if (!std::exchange(is_first, false)) text_.append(',');
      if (leaf.whole_bytes > leaf.size) {
        print_run(text_, leaf.bytes(), branch.is_object,
                  [this](json::Node child) { add_branch(child); });
      } else if (branch.is_object) {
        add_gap({.write = fill_json_leaf<true>, .block = leaf.data, .bytes = leaf.size});
      } else {
        add_gap({.write = fill_json_leaf<false>, .block = leaf.data, .bytes = leaf.size});
      }
    }
    text_.append(branch.is_object ? '}' : ']');
  }

  Writer& out_;
  const AtGap& at_gap_;
  json::Buffer text_;  // what `out_` has yet to get
};

constexpr uint64_t kJsonIds[] = {kJsonTextId, kJsonCborId};

}  // namespace

void outline_document(Writer& out, const Collection& value, const AtGap& at_gap) {
  ModuleWriter fields(out, kJsonTextId);
  fields.begin_text();
  at_gap({fill_text_length, nullptr});
  DocumentOutliner outliner(out, at_gap);
  outliner.add_branch(static_cast<const json::Document&>(value).root());
  outliner.flush();
  fields.end();
}

const Codec kJsonCodec = {
    .type = Type::kJson,
    .module_ids = kJsonIds,
    .save = save_json,
    .digest = digest_json,
    .load = load_json,
};

}  // namespace cobnut::rdb
