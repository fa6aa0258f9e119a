#include "persist/snapshot/cold_key_writer.h"

namespace cobnut {

Status ColdKeyWriter::take_some(ColdKeys& keys) {
  while (!keys.empty()) {
    gathered_.ahead.add(keys.front().home, keys.front().stub.entry());
    gathered_.keys.splice(gathered_.keys.end(), keys, keys.begin());
    if (gathered_.ahead.is_full()) return advance();
  }
  return Ok{};
}

Status ColdKeyWriter::flush() {
  RETURN_IF_ERROR(advance());
  return advance();
}

// Begins to load what is gathered, and writes the batch before it. If no thread can be made,
// write() reads the values one by one.
Status ColdKeyWriter::advance() {
  if (!worker_.is_running() && !gathered_.keys.empty()) {
    const auto body = [this] { load_batches(); };
    static_cast<void>(worker_.start("save-reads", body, ThreadKind::kSave));
  }
  const Batch loaded = exchange_loading(std::exchange(gathered_, {}));
  return write(loaded.keys);
}

ColdKeyWriter::Batch ColdKeyWriter::exchange_loading(Batch next) {
  while (is_loading_.load()) loaded_.wait();
  Batch loaded = std::exchange(loading_, std::move(next));
  is_loading_.store(worker_.is_running() && !loading_.keys.empty());
  worker_.wake();
  return loaded;
}

void ColdKeyWriter::load_batches() {
  while (worker_.wait_for_work([this] { return is_loading_.load(); })) {
    loading_.ahead.load();
    is_loading_.store(false);
    loaded_.wake();
  }
}

Status ColdKeyWriter::write(const ColdKeys& keys) {
  for (auto next = keys.begin(); next != keys.end();) {
    const ColdKey& key = *next++;
    if (const MaterializedEntry whole(key.home, key.stub.entry()); whole) {
      records_.add(whole->key(), *whole, key.use, kBeforeAllExpiry);  // its members have no TTL
    } else if (Status left_out = on_fault_(key, whole.fault()); !left_out.ok()) {
      return left_out;
    }
    if (next != keys.end() && next->db == key.db && records_.size() < rdb::KeyRecords::kBytesMax)
      continue;
    RETURN_IF_ERROR(file_.add(key.db, records_));
    records_.clear();
  }
  return Ok{};
}

}  // namespace cobnut
