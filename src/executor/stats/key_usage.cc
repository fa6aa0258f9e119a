#include "executor/stats/key_usage.h"

#include <utility>

#include "base/random.h"
#include "clients/session.h"
#include "command_api/key_access.h"
#include "server_state/hot_keys/samples.h"
#include "server_state/hot_keys/tracker.h"

namespace cobnut {
namespace {

// Calls f(const Key&, int db). Shard channels are left out, and the key of MOVE comes once.
template <typename F>
[[gnu::noinline]] void for_each_named_key(const Request& request, F f) {
  size_t arg_index = 0;
  for_each_access(*request.spec, request.args, request.session->client.db,
                  [&](const KeyAccess& access) {
                    if (std::exchange(arg_index, access.arg_index) != access.arg_index &&
                        !access.row_flags.has(KeyFlags::kNotKey))
                      f(access.key(), access.db);
                  });
}

}  // namespace

// The gap is random, so that a client's rhythm hides no key. Its mean is the ratio.
void KeyUsage::draw_next_sample() {
  batches_to_sample_ = 1 + static_cast<uint32_t>(fast_random()) % (2 * KeySamples::kRatio - 1);
}

void KeyUsage::sample(const Request& request) {
  const auto add = [this](const Key& key, int db) { state_.samples->add(loop_index_, key, db); };
  const CommandSpec& spec = *request.spec;
  if (spec.route == Route::kKeys && request.args.key_count() == 1 && !(spec.flags & kPubsub))
    return add(request.args.key(), request.session->client.db);
  for_each_named_key(request, add);
}

void KeyUsage::track(const Request& request, uint64_t ns, size_t bytes) {
  constexpr size_t kKeptCapacityMax = 1024;
  for_each_named_key(request, [this](const Key& key, int) { keys_.push_back(key); });
  if (!keys_.empty()) state_.tracker->add(loop_index_, keys_, {ns, bytes});
  keys_.clear();
  if (keys_.capacity() > kKeptCapacityMax) keys_ = std::vector<Key>();
}

}  // namespace cobnut
