#include "rdb/file_reader.h"

#include <algorithm>
#include <charconv>

#include "base/format.h"
#include "base/log.h"
#include "base/numbers.h"
#include "base/quoting.h"
#include "rdb/codec.h"
#include "rdb/crc64.h"
#include "rdb/format.h"
#include "rdb/hash_templates.h"
#include "rdb/module_fields.h"
#include "rdb/skip.h"

namespace cobnut::rdb {
namespace {

constexpr uint16_t kVersionWithSum = 5;
constexpr uint64_t kKeysBetweenProgress = 1024;
constexpr size_t kBytesBetweenProgress = 1 << 20;
constexpr size_t kSummedAtOnce = 256 << 10;  // bytes, which stay in the cache
constexpr size_t kModulesNamedMax = 64;

class FileParser {
 public:
  FileParser(FileInput& file, const ReadKey& key,
             const std::function<void(const FileInfo&)>& progress, Follows follows)
      : file_(file), in_(file), read_key_(key), progress_(progress), follows_(follows) {}

  Result<FileInfo> run() {
    auto info = read();
    if (const std::string problem = file_.problem(); !problem.empty()) return Error{problem};
    return info;
  }

 private:
  Result<FileInfo> read() {
    if (!read_header()) return Error{"it is not an RDB file"};
    if (!readable_version(version_))
      return Error{formatted("it has version {}, which is not known here", version_)};
    if (follows_ == Follows::kNothing) {
      RETURN_IF_ERROR(check_sum(file_.all().size()));
    }
    for (;;) {
      const size_t at = offset();
      const uint8_t code = in_.byte();
      if (code == static_cast<uint8_t>(Opcode::kEnd) && !in_.failed()) return end();
      if (code < kTypesEnd && !read_key_ && !in_.failed()) return info_;
      const Status read = code < kTypesEnd ? key(code) : other(code);
      RETURN_IF_ERROR(read);
      if (in_.failed()) return Error{"it is damaged or truncated at byte " + std::to_string(at)};
    }
  }

  size_t offset() const { return file_.all().size() - in_.left(); }

  bool read_header() {
    const Bytes header = in_.raw(kFileHeaderBytes);
    const bool known = header.starts_with("REDIS") || header.starts_with("VALKEY");
    if (in_.failed() || !known) return false;
    const Bytes digits = header.substr(header[0] == 'R' ? 5 : 6);
    return std::from_chars(digits.begin(), digits.end(), version_).ptr == digits.end();
  }

  // The sum is the end of the first `size` bytes. 0: the writer did not sum.
  Status check_sum(size_t size) {
    if (version_ < kVersionWithSum) return Ok{};
    if (size < kFileHeaderBytes + 1 + sizeof(uint64_t)) return Error{"it is truncated"};
    const size_t end = size - sizeof(uint64_t);
    uint64_t stored = 0, sum = 0;
    bool good = file_.copy(end, reinterpret_cast<char*>(&stored), sizeof stored);
    if (stored == 0) return Ok{};
    std::string piece(std::min(end, kSummedAtOnce), '\0');
    for (size_t at = 0; at < end && good; at += piece.size()) {
      piece.resize(std::min(piece.size(), end - at));
      good = file_.copy(at, piece.data(), piece.size());
      sum = crc64(sum, piece);
    }
    return good && sum == stored ? Status(Ok{})
                                 : Error{"its checksum is wrong: it is damaged or truncated"};
  }

  Result<FileInfo> end() {
    if (version_ >= kVersionWithSum) in_.raw(sizeof(uint64_t));
    if (in_.failed()) return Error{"it is truncated"};
    info_.bytes = offset();
    if (follows_ == Follows::kOtherData) {
      RETURN_IF_ERROR(check_sum(info_.bytes));
    }
    return info_;
  }

  Status key(uint8_t type) {
    next_.type = type;
    next_.has_origin = info_.origin.is_whole();
    next_.name =
        name_.assign(in_.text(&name_));  // The value's loader may free the bytes before it.
    if (in_.failed()) return Ok{};
    const bool has_template = refers_to_template(static_cast<ValueType>(type));
    if (!has_template && !is_known_type(type, in_)) return skip_unsupported_key();
    if (!(has_template ? read_templated_hash() : read_key_(next_, in_)))
      return Error{shown_key() + " can't be read"};
    next_ = {.db = next_.db};
    const size_t read = offset();
    if (++info_.keys % kKeysBetweenProgress == 0 || read - info_.bytes >= kBytesBetweenProgress) {
      info_.bytes = read;
      if (progress_) progress_(info_);
      file_.forget(file_.all().data() + read);
    }
    return Ok{};
  }

  // Only this parser has the templates, so the caller gets a plain hash.
  bool read_templated_hash() {
    const auto plain = templates_.expand(in_, static_cast<ValueType>(next_.type));
    if (!plain) return false;
    next_.type = static_cast<uint8_t>(ValueType::kHash);
    Reader fields(*plain);
    return read_key_(next_, fields);
  }

  std::string shown_key() const {
    constexpr size_t kShown = 512;  // bytes
    return formatted(
        "{} of database {}",
        log::hides_user_data() ? "a key" : "key " + in_quotes(next_.name.substr(0, kShown)),
        next_.db);
  }

  Status skip_unsupported_key() {
    const std::string type = unsupported_type_name(next_.type, in_);
    const std::string shown = shown_key();  // Skipping releases the bytes of the name.
    info_.unsupported.add(type, next_.db, next_.name);
    if (!skip_unsupported_value(in_, next_.type, forget_)) {
      return Error{shown + " holds a value of " + type +
                   ", whose end cannot be found, so not even skip-unsupported-keys helps. The "
                   "unsupported types up to there are " +
                   info_.unsupported.describe("Delete such keys on the server that wrote it")};
    }
    if (in_.failed()) return Error{shown + " can't be read"};
    next_ = {.db = next_.db};
    return Ok{};
  }

  Status skip_module_data() {
    std::string module = module_type_name(in_.length());
    skip_module_fields(in_, forget_);
    if (info_.skipped_modules.size() < kModulesNamedMax)
      info_.skipped_modules.insert(std::move(module));
    return Ok{};
  }

  // A slot migration to the server that wrote the file: its name, and its ranges.
  Status slot_import() {
    in_.text(&name_);
    for (uint64_t ranges = in_.length(); ranges > 0 && !in_.failed(); ranges--) {
      in_.length();
      in_.length();
    }
    return Ok{};
  }

  Status other(uint8_t code) {
    // An opcode of Valkey 9. In files of Redis the number means something else.
    constexpr uint8_t kSlotImport = 243;
    constexpr uint16_t kValkeyVersion = 80;
    if (code == kSlotImport && version_ >= kValkeyVersion) return slot_import();
    switch (static_cast<Opcode>(code)) {
      case Opcode::kDatabase:
        return database();
      case Opcode::kExpiryMs:
        next_.expiry_ms = in_.fixed<int64_t>();
        return Ok{};
      case Opcode::kExpirySeconds:
        next_.expiry_ms = int64_t{in_.fixed<int32_t>()} * 1000;
        return Ok{};
      case Opcode::kIdle:
        next_.use.idle_seconds = static_cast<int64_t>(in_.length());
        return Ok{};
      case Opcode::kFrequency:
        next_.use.frequency = in_.byte();
        return Ok{};
      case Opcode::kResizeDatabase:
        in_.length();
        in_.length();
        return Ok{};
      case Opcode::kSlotInfo:
        for (int i = 0; i < 3; i++) in_.length();
        return Ok{};
      case Opcode::kAuxiliary:
        return aux_field();
      case Opcode::kFunctions:
        info_.libraries.emplace_back(in_.text(&name_));
        return Ok{};
      case Opcode::kModuleData:
        if (!has_foreign_indexes(in_)) return skip_module_data();
        read_foreign_indexes(in_, forget_, info_.foreign_indexes);
        return Ok{};
      case Opcode::kHashTemplate:
        templates_.read(in_);
        return Ok{};
      default:
        return Error{formatted("it has a part of type {}, which is not known here", code)};
    }
  }

  Status database() {
    constexpr uint64_t kDatabasesMax = 1 << 16;
    const uint64_t db = in_.length();
    if (db >= kDatabasesMax) return Error{"it has a database " + std::to_string(db)};
    next_.db = static_cast<int>(db);
    return Ok{};
  }

  Status aux_field() {
    std::string name_buffer, value_buffer;
    const Bytes name = in_.text(&name_buffer);
    const Bytes value = in_.text(&value_buffer);
    if (name == "used-mem") info_.used_memory = parse_uint(value).value_or(0);
    info_.is_of_valkey |= name == "valkey-ver";
    if (name == kNoEvictAux) {
      next_.stays = true;
    } else if (name == kMapTtlAux) {
      next_.has_map_ttl = true;
    } else if (name.starts_with(kSideAuxPrefix) && name != kActiveTimesAux) {
      info_.side_fields[std::string(name.substr(kSideAuxPrefix.size()))] += value;
    }
    info_.origin.read(name, value);
    return Ok{};
  }

  FileInput& file_;
  Reader in_;
  const ReadKey& read_key_;
  const std::function<void(const FileInfo&)>& progress_;
  const Follows follows_;
  const BetweenParts forget_ = [this] {
    if (!in_.failed()) file_.forget(file_.all().data() + offset());
  };
  uint16_t version_ = 0;
  FileKey next_;
  std::string name_;
  HashTemplates templates_;
  FileInfo info_;
};

}  // namespace

Result<FileInfo> read_file(FileInput& file, const ReadKey& key,
                           const std::function<void(const FileInfo&)>& progress, Follows follows) {
  return FileParser(file, key, progress, follows).run();
}

Result<FileInfo> read_head(FileInput& file) { return read_file(file, {}, {}, Follows::kOtherData); }

}  // namespace cobnut::rdb
