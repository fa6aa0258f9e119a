#include "store_program/follow/pgoutput.h"

#include <algorithm>

#include "store_program/hex.h"
#include "store_program/settings.h"

namespace cobnut::store_program {
namespace {

// Each unreported transaction occupies a session of PostgreSQL, or has only just committed.
constexpr size_t kHeldTransactionsMax = 100'000;
constexpr size_t kPushedKeyBytesMax = 64 * 1024;  // a longer key covers all keys

// Returns false if the text is malformed.
bool append_key_part(std::string& key, Bytes text, PublishedColumn::Spelling spelling) {
  if (spelling == PublishedColumn::kHex) {
    const auto bytes = text.starts_with("\\x") ? from_hex(text.substr(2)) : std::nullopt;
    if (bytes) key += *bytes;
    return bytes.has_value();
  }
  key +=
      spelling == PublishedColumn::kPadded ? text.substr(0, text.find_last_not_of(' ') + 1) : text;
  return true;
}

}  // namespace

Status PgoutputReader::read(Bytes message) {
  WireReader in(message);
  const char kind = in.letter();
  if (is_in_block_ && Bytes("RIUDTM").find(kind) != Bytes::npos) in.skip(4);  // the subtransaction
  switch (kind) {
    case 'R':
      read_relation(in);
      break;
    case 'I':
    case 'U':
    case 'D':
      read_row(in);
      break;
    case 'T':
      read_truncate(in);
      break;
    case 'M':
      read_marker(in);
      break;
    case 'O':  // Origin
    case 'Y':  // Type
      break;
    default:
      read_boundary(kind, in);
  }
  if (in.has_failed()) return Error{"pgoutput has sent a malformed message"};
  if (open_.size() + commits_.size() > kHeldTransactionsMax) {
    return Error{"too many transactions wait to become visible"};
  }
  return Ok{};
}

void PgoutputReader::offer_commits(const std::function<bool(uint32_t, const Changes&)>& takes) {
  std::erase_if(commits_, [&](const auto& commit) {
    if (!takes(commit.first, commit.second)) return false;
    release(commit.second);
    return true;
  });
}

void PgoutputReader::read_boundary(char kind, WireReader& in) {
  switch (kind) {
    case 'B':       // Begin
      in.skip(16);  // the position and the time
      xid_ = in.number(4);
      break;
    case 'S':  // Stream Start
      xid_ = in.number(4);
      is_in_block_ = true;
      break;
    case 'E':  // Stream Stop
      is_in_block_ = false;
      break;
    case 'c':  // Stream Commit
      xid_ = in.number(4);
      [[fallthrough]];
    case 'C':  // Commit
      if (auto ended = open_.extract(xid_)) commits_.emplace_back(xid_, std::move(ended.mapped()));
      break;
    case 'A':  // Stream Abort. The keys of a subtransaction stay, since a needless drop is harmless
      xid_ = in.number(4);
      if (in.number(4) != xid_) break;
      if (const auto ended = open_.extract(xid_)) release(ended.mapped());
      break;
    default:
      in.fail();
  }
}

void PgoutputReader::read_relation(WireReader& in) {
  const auto followed = followed_.find(in.number(4));
  if (followed == followed_.end()) return;
  in.name();   // the schema
  in.name();   // the table
  in.skip(1);  // the kind of replica identity
  std::vector<Bytes> names;
  for (size_t left = in.number(2); left > 0 && !in.has_failed(); left--) {
    in.skip(1);  // flags
    names.push_back(in.name());
    in.skip(8);  // the type and its modifier
  }
  std::vector<KeyLayout>& layouts = layouts_[followed->first];
  layouts.clear();
  for (const PublishedKey& columns : followed->second) {
    KeyLayout& layout = layouts.emplace_back();
    for (const auto& [name, spelling] : columns) {
      const size_t position = std::ranges::find(names, name) - names.begin();
      layout.push_back({position, spelling});
    }
  }
}

// An UPDATE has the old tuple only if the replica identity is FULL, has changed, or is TOASTed.
void PgoutputReader::read_row(WireReader& in) {
  const uint32_t relation = in.number(4);
  const auto layouts = layouts_.find(relation);
  if (layouts == layouts_.end()) {
    if (followed_.contains(relation)) in.fail();
    return;
  }
  Changes& changes = open_[xid_];
  old_.clear();
  do {
    Tuple& tuple = in.letter() == 'N' ? new_ : old_;
    read_tuple(in, tuple);
    for (const KeyLayout& layout : layouts->second) add_key(layout, tuple, changes);
  } while (!in.rest().empty());
}

void PgoutputReader::read_tuple(WireReader& in, Tuple& tuple) {
  tuple.clear();
  for (size_t left = in.number(2); left > 0 && !in.has_failed(); left--) {
    const char kind = in.letter();
    if (kind != 't' && kind != 'n' && kind != 'u') in.fail();
    tuple.push_back({kind, kind == 't' ? in.bytes(in.number(4)) : Bytes()});
  }
}

void PgoutputReader::read_truncate(WireReader& in) {
  size_t left = in.number(4);
  in.skip(1);  // options
  for (; left > 0 && !in.has_failed(); left--) {
    if (followed_.contains(in.number(4))) cover_all(open_[xid_]);
  }
}

void PgoutputReader::read_marker(WireReader& in) {
  in.skip(9);  // flags and the position
  in.name();   // the prefix
  if (in.bytes(in.number(4)) == marker_) marker_.clear();
}

// A row has no key if a part is NULL, or if a part before the last one contains the separator.
void PgoutputReader::add_key(const KeyLayout& layout, const Tuple& tuple, Changes& changes) {
  if (changes.covers_all()) return;
  if (layout.empty()) return cover_all(changes);
  key_.clear();
  for (const KeyPart& part : layout) {
    const size_t at = part.position, begin = key_.size();
    if (at >= tuple.size()) return cover_all(changes);
    if (tuple[at].kind == 'n') return;
    const Cell& cell = tuple[at].kind == 'u' && at < old_.size() ? old_[at] : tuple[at];
    if (cell.kind != 't' || !append_key_part(key_, cell.text, part.spelling)) {
      return cover_all(changes);
    }
    if (&part == &layout.back()) break;
    if (key_.find(kKeySeparator, begin) != Bytes::npos) return;
    key_ += kKeySeparator;
  }
  if (changes.count() > 0 && changes.key(changes.count() - 1) == key_) return;
  if (key_.size() > kPushedKeyBytesMax || held_keys_ == limits_.keys_max ||
      held_bytes_ + key_.size() > limits_.bytes_max) {
    return cover_all(changes);
  }
  changes.add(key_);
  held_keys_++;
  held_bytes_ += key_.size();
}

void PgoutputReader::cover_all(Changes& changes) {
  release(changes);
  changes.cover_all();
}

void PgoutputReader::release(const Changes& changes) {
  ASSERT(held_keys_ >= changes.count() && held_bytes_ >= changes.bytes());
  held_keys_ -= changes.count();
  held_bytes_ -= changes.bytes();
}

}  // namespace cobnut::store_program
