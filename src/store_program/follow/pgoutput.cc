#include "store_program/follow/pgoutput.h"

#include <algorithm>

#include "store_program/hex.h"
#include "store_program/settings.h"
#include "store_program/sql/key_form.h"

namespace cobnut::store_program {
namespace {

// Each unreported transaction occupies a session of PostgreSQL, or has only just committed.
constexpr size_t kBufferedTransactionsMax = 100'000;
constexpr size_t kSeenRelationsMax = 200'000;  // dropped ones count too

// Returns false if the text is malformed.
bool append_spelled(std::string& key, Bytes text, PublishedColumn::Spelling spelling) {
  if (spelling == PublishedColumn::kDecimal || spelling == PublishedColumn::kZonedTime) {
    const bool is_decimal = spelling == PublishedColumn::kDecimal;
    key += KeyForm{is_decimal ? KeyForm::kDecimal : KeyForm::kZonedDateTime}.key_of(text);
    return true;
  }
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

KeyPartOutcome append_key_part(std::string& key, Bytes text, PublishedColumn::Spelling spelling,
                               bool is_last) {
  const size_t begin = key.size();
  if (!append_spelled(key, text, spelling)) return KeyPartOutcome::kMalformed;
  if (is_last) return KeyPartOutcome::kAdded;
  const bool is_time = spelling >= PublishedColumn::kTime;
  if (!is_time && key.find(kKeySeparator, begin) != Bytes::npos) return KeyPartOutcome::kNoKey;
  key += kKeySeparator;
  return KeyPartOutcome::kAdded;
}

// ---- Followers

void PgoutputReader::follow(FollowerId id, const FollowedRelations& followed) {
  remove_layouts(id);
  followers_[id].followed = followed;
  for (const auto& [oid, each] : followed) {
    if (has_seen(oid)) add_layouts(id, each, relations_[oid]);
  }
}

void PgoutputReader::forget(FollowerId id) {
  remove_layouts(id);
  followers_.erase(id);
  for (auto& [xid, changes] : open_) changes.erase(id);
  for (auto& [xid, changes] : commits_) changes.erase(id);
}

void PgoutputReader::add_layouts(FollowerId id, const FollowedRelation& followed,
                                 Relation& relation) {
  for (const PublishedKey& key : followed.keys) {
    KeyLayout& layout = relation.layouts.emplace_back(KeyLayout{id, key.path, {}});
    for (const auto& [name, spelling, type] : key.columns) {
      const size_t position = std::ranges::find(relation.columns, name) - relation.columns.begin();
      layout.parts.push_back({position, spelling});
    }
  }
}

void PgoutputReader::remove_layouts(FollowerId id) {
  const auto is_its = [&](const KeyLayout& layout) { return layout.follower == id; };
  for (const auto& [oid, each] : followers_[id].followed) {
    if (has_seen(oid)) std::erase_if(relations_[oid].layouts, is_its);
  }
}

// ---- Messages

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
  if (open_.size() + commits_.size() > kBufferedTransactionsMax) {
    return Error{"too many transactions wait to become visible"};
  }
  if (relations_.size() > kSeenRelationsMax) return Error{"too many tables have changed"};
  return Ok{};
}

void PgoutputReader::take_commits(const XidSnapshot& snapshot,
                                  const std::function<void(FollowerId, const Changes&)>& report) {
  std::erase_if(commits_, [&](const auto& commit) {
    if (!snapshot.shows(commit.first)) return false;
    for (const auto& [id, changes] : commit.second) {
      report(id, changes);
      release(id, changes);
    }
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
      for (const auto& [id, changes] : open_[xid_]) release(id, changes);
      open_.erase(xid_);
      break;
    default:
      in.fail();
  }
}

void PgoutputReader::read_relation(WireReader& in) {
  const uint32_t oid = in.number(4);
  in.name();   // the schema
  in.name();   // the table
  in.skip(1);  // the kind of replica identity
  Relation& relation = relations_[oid] = {};
  std::set<std::string> identity;
  for (size_t left = in.number(2); left > 0 && !in.has_failed(); left--) {
    const bool is_in_identity = (in.number(1) & 1) != 0;
    Bytes name = in.name();
    convert(name);  // otherwise its column counts as missing
    in.skip(8);     // the type and its modifier
    relation.columns.emplace_back(name);
    if (is_in_identity) identity.emplace(name);
  }
  const auto is_missing = [&](const PublishedColumn& each) {
    return !identity.contains(each.name);
  };
  for (auto& [id, follower] : followers_) {
    const auto followed = follower.followed.find(oid);
    if (followed == follower.followed.end()) continue;
    add_layouts(id, followed->second, relation);
    for (const PublishedKey& key : followed->second.keys) {
      follower.has_missed_keys |=
          followed->second.has_rows && std::ranges::any_of(key.columns, is_missing);
    }
  }
}

// An UPDATE has the old tuple only if the replica identity is FULL, has changed, or is TOASTed.
void PgoutputReader::read_row(WireReader& in) {
  const auto relation = relations_.find(in.number(4));
  if (relation == relations_.end()) return in.fail();
  if (relation->second.layouts.empty()) return;
  ChangesByFollower& changes = open_[xid_];
  old_.clear();
  do {
    Tuple& tuple = in.letter() == 'N' ? new_ : old_;
    read_tuple(in, tuple);
    for (const KeyLayout& layout : relation->second.layouts) {
      if (!add_key(layout, tuple, changes[layout.follower])) cover_all(layout.follower);
    }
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
    const uint32_t oid = in.number(4);
    for (const auto& [id, follower] : followers_) {
      if (follower.followed.contains(oid)) cover_all(id);
    }
  }
}

void PgoutputReader::read_marker(WireReader& in) {
  in.skip(9);  // flags and the position
  in.name();   // the prefix
  markers_.erase(std::string(in.bytes(in.number(4))));
}

// A row has no key if a part is NULL. Returns false if the key is unknown or exceeds a limit.
bool PgoutputReader::add_key(const KeyLayout& layout, const Tuple& tuple, Changes& changes) {
  if (changes.covers_all()) return true;
  if (layout.parts.empty()) return false;
  key_.clear();
  for (const KeyPart& part : layout.parts) {
    const size_t at = part.position;
    if (at >= tuple.size()) return false;
    if (tuple[at].kind == 'n') return true;
    const Cell& cell = tuple[at].kind == 'u' && at < old_.size() ? old_[at] : tuple[at];
    Bytes text = cell.text;
    if (cell.kind != 't' || !convert(text)) return false;
    if (layout.path != kNoPath) {
      key_.append(text).push_back(kValueEnd);
      continue;
    }
    const KeyPartOutcome outcome =
        append_key_part(key_, text, part.spelling, &part == &layout.parts.back());
    if (outcome != KeyPartOutcome::kAdded) return outcome == KeyPartOutcome::kNoKey;
  }
  if (const size_t count = changes.count();
      count > 0 && changes.key(count - 1) == key_ && changes.path(count - 1) == layout.path)
    return true;
  Follower& follower = followers_.at(layout.follower);
  if (key_.size() > kPushedKeyBytesMax || follower.buffered_keys == limits_.keys_max ||
      follower.buffered_bytes + key_.size() > limits_.bytes_max) {
    return false;
  }
  changes.add(key_, layout.path);
  follower.buffered_keys++;
  follower.buffered_bytes += key_.size();
  return true;
}

// The result lasts until the next call.
bool PgoutputReader::convert(Bytes& text) {
  if (!append_text_) return true;
  converted_.clear();
  if (!append_text_(text, converted_)) return false;
  text = converted_;
  return true;
}

void PgoutputReader::cover_all(FollowerId id) {
  Changes& changes = open_[xid_][id];
  release(id, changes);
  changes.cover_all();
}

void PgoutputReader::release(FollowerId id, const Changes& changes) {
  Follower& follower = followers_.at(id);
  ASSERT(follower.buffered_keys >= changes.count() && follower.buffered_bytes >= changes.bytes());
  follower.buffered_keys -= changes.count();
  follower.buffered_bytes -= changes.bytes();
}

}  // namespace cobnut::store_program
