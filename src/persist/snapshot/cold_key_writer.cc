#include "persist/snapshot/cold_key_writer.h"

namespace cobnut {

ColdKeyWriter::~ColdKeyWriter() {
  {
    const MutexLock lock(mutex_);
    stops_ = true;
  }
  changed_.notify_all();
  if (thread_.joinable()) thread_.join();
}

Status ColdKeyWriter::take_some(ColdKeys& keys) {
  while (!keys.empty()) {
    gathered_.ahead.add(keys.front().home, keys.front().stub.entry());
    gathered_.keys.splice(gathered_.keys.end(), keys, keys.begin());
    if (gathered_.ahead.is_full()) return advance();
  }
  return Ok{};
}

Status ColdKeyWriter::flush() {
  if (Status written = advance(); !written.ok()) return written;
  return advance();
}

// Begins to load what is gathered, and writes the batch before it. If no thread can be made,
// write() reads the values one by one.
Status ColdKeyWriter::advance() {
  if (!thread_.joinable() && !gathered_.keys.empty()) {
    Result<Thread> started = start_thread(
        "save-reads", [this] { load_batches(); }, ThreadKind::kSave);
    if (started.ok()) thread_ = std::move(*started);
  }
  const Batch loaded = exchange_loading(std::exchange(gathered_, {}));
  return write(loaded.keys);
}

ColdKeyWriter::Batch ColdKeyWriter::exchange_loading(Batch next) {
  MutexLock lock(mutex_);
  while (is_loading_) changed_.wait(lock);
  is_loading_ = thread_.joinable() && !next.keys.empty();
  changed_.notify_all();
  return std::exchange(loading_, std::move(next));
}

void ColdKeyWriter::load_batches() {
  for (;;) {
    {
      MutexLock lock(mutex_);
      while (!is_loading_ && !stops_) changed_.wait(lock);
      if (stops_) return;
    }
    loading_.ahead.load();
    const MutexLock lock(mutex_);
    is_loading_ = false;
    changed_.notify_all();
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
    if (Status written = file_.add(key.db, records_); !written.ok()) return written;
    records_.clear();
  }
  return Ok{};
}

}  // namespace cobnut
