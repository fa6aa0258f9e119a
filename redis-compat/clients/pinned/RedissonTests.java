package tests;

import java.time.Duration;
import java.util.Collection;
import java.util.List;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Function;
import java.util.function.Predicate;
import java.util.stream.IntStream;
import org.redisson.Redisson;
import org.redisson.api.BatchOptions;
import org.redisson.api.BatchOptions.ExecutionMode;
import org.redisson.api.RLock;
import org.redisson.api.RateType;
import org.redisson.api.RedissonClient;
import org.redisson.api.listener.MapExpiredListener;
import org.redisson.api.listener.MapPutListener;
import org.redisson.api.listener.MapRemoveListener;
import org.redisson.api.options.LocalCachedMapOptions;
import org.redisson.api.queue.QueueMoveElementsArgs;
import org.redisson.api.redisnode.RedisNode;
import org.redisson.api.redisnode.RedisNodes;
import org.redisson.api.search.index.FieldIndex;
import org.redisson.api.search.index.IndexOptions;
import org.redisson.client.codec.StringCodec;
import org.redisson.config.Config;
import org.redisson.config.ReadMode;

/** Tests with Redisson. Under contention, the threads take turns at two clients. */
class RedissonTests extends Testing {
    static final int THREADS = 6;
    static final int ROUNDS = 20;  // for each thread
    static final int TOTAL = THREADS * ROUNDS;

    final RedissonClient first = connect(), second = connect();

    interface Round {
        void run(RedissonClient client, int number) throws Exception;
    }

    /** By default Redisson reads from replicas, which may lag. */
    static RedissonClient connect() {
        String[] urls = ADDRESSES.stream().map(address -> "redis://" + address).toArray(String[]::new);
        var config = new Config().setCodec(StringCodec.INSTANCE).setNettyThreads(2).setSlavesSyncTimeout(WITHIN_MS);
        if (IS_CLUSTER) {
            config.useClusterServers().addNodeAddress(urls).setReadMode(ReadMode.MASTER).setTimeout(WITHIN_MS);
        } else if (IS_GROUP) {
            config.useSentinelServers().setMasterName(MASTER_NAME).addSentinelAddress(urls)
                .setReadMode(ReadMode.MASTER).setTimeout(WITHIN_MS);
        } else {
            config.useSingleServer().setAddress(urls[0]).setTimeout(WITHIN_MS);
        }
        return Redisson.create(config);
    }

    Collection<? extends RedisNode> masters() {
        if (IS_CLUSTER) {
            return first.getRedisNodes(RedisNodes.CLUSTER).getMasters();
        }
        return List.of(IS_GROUP ? first.getRedisNodes(RedisNodes.SENTINEL_MASTER_SLAVE).getMaster()
                                : first.getRedisNodes(RedisNodes.SINGLE).getInstance());
    }

    /** The rounds have the numbers from 0 to TOTAL - 1. */
    void contend(Round round) throws Exception {
        together(THREADS, thread -> {
            for (int number = thread; number < TOTAL; number += THREADS) {
                round.run(thread % 2 == 0 ? first : second, number);
            }
        });
    }

    /** Two threads that do this at once can lose an increment. */
    static void incrementInTwoSteps(RedissonClient client, String name) {
        var counter = client.getAtomicLong(name);
        counter.set(counter.get() + 1);
    }

    void exclusion(Function<RedissonClient, RLock> lockOf) throws Exception {
        String counter = lockOf.apply(first).getName() + ":counter";
        var holders = new AtomicInteger();
        contend((client, number) -> {
            RLock lock = lockOf.apply(client);
            lock.lock();
            lock.lock();
            equal(holders.incrementAndGet(), 1);
            lock.unlock();  // It is reentrant, and still held.
            incrementInTwoSteps(client, counter);
            holders.decrementAndGet();
            lock.unlock();
        });
        equal(first.getAtomicLong(counter).get(), (long) TOTAL);
        check(!lockOf.apply(first).isLocked(), "the lock is free");
    }

    void fencedLock() throws Exception {
        var lastToken = new AtomicLong();
        contend((client, number) -> {
            var lock = client.getFencedLock("fenced");
            long token = lock.lockAndGetToken();
            check(token > lastToken.getAndSet(token), "each holder has a higher token");
            lock.unlock();
        });
    }

    void readWriteLock() throws Exception {
        var state = new AtomicInteger();  // Each reader adds 1, and each writer THREADS.
        contend((client, number) -> {
            var locks = client.getReadWriteLock("shared");
            boolean writes = number % 5 == 0;
            RLock lock = writes ? locks.writeLock() : locks.readLock();
            lock.lock();
            int others = state.getAndAdd(writes ? THREADS : 1);
            check(writes ? others == 0 : others < THREADS, "a writer is alone");
            check(lock.isHeldByCurrentThread(), "the server knows the holder");
            state.addAndGet(writes ? -THREADS : -1);
            lock.unlock();
        });
    }

    void lease() throws Exception {
        first.getLock("leased").lock(200, TimeUnit.MILLISECONDS);
        check(second.getLock("leased").tryLock(WITHIN_MS, TimeUnit.MILLISECONDS), "the lease ends");
        check(!first.getLock("leased").isHeldByCurrentThread(), "the first holder has lost the lock");
        second.getLock("leased").unlock();
    }

    void semaphore() throws Exception {
        first.getSemaphore("semaphore").trySetPermits(2);
        var holders = new AtomicInteger();
        contend((client, number) -> {
            var semaphore = client.getSemaphore("semaphore");
            semaphore.acquire();
            check(holders.incrementAndGet() <= 2, "at most two threads have a permit");
            check(semaphore.availablePermits() < 2, "the server knows of the permit");
            holders.decrementAndGet();
            semaphore.release();
        });
        equal(first.getSemaphore("semaphore").availablePermits(), 2);
    }

    void limiter() throws Exception {
        first.getRateLimiter("daily").trySetRate(RateType.OVERALL, TOTAL / 3, Duration.ofDays(1));
        var granted = new AtomicInteger();
        contend((client, number) -> granted.addAndGet(client.getRateLimiter("daily").tryAcquire() ? 1 : 0));
        equal(granted.get(), TOTAL / 3);
        equal(second.getRateLimiter("daily").availablePermits(), 0L);
    }

    /** All rounds end only if permits come back. */
    void limiterRefill() throws Exception {
        first.getRateLimiter("brief").trySetRate(RateType.OVERALL, TOTAL / 4, Duration.ofMillis(300));
        contend((client, number) -> check(client.getRateLimiter("brief").tryAcquire(WITHIN), "permits come back"));
    }

    static void checkEachOnce(Collection<String> numbers) {
        equal(numbers.stream().map(Integer::valueOf).sorted().toList(), IntStream.range(0, TOTAL).boxed().toList());
    }

    void blockingQueue() throws Exception {
        var taken = new ConcurrentLinkedQueue<String>();
        var consumers = start(
            () -> contend((client, number) -> taken.add(client.<String>getBlockingQueue("jobs").take())));
        contend((client, number) -> client.getBlockingQueue("jobs").put(Integer.toString(number)));
        consumers.get();
        checkEachOnce(taken);
    }

    /** Each consumer moves two elements at once, which must be neighbours. */
    void movesBetweenQueues() throws Exception {
        first.getQueue("{move}:from").addAll(IntStream.range(0, TOTAL).mapToObj(Integer::toString).toList());
        contend((client, number) -> {
            var queue = client.<String>getBlockingQueue("{move}:from");
            var two = QueueMoveElementsArgs.to("{move}:to").exactly(2);
            if (number % 2 == 0) {
                List<String> pair = number % 4 == 0 ? queue.move(two) : queue.move(WITHIN, two);
                equal(Integer.parseInt(pair.get(1)), Integer.parseInt(pair.get(0)) + 1);
            }
        });
        checkEachOnce(first.<String>getQueue("{move}:to").readAll());
    }

    /** The batch is applied once, and the connection is in step afterwards. */
    void batchWithoutResults(ExecutionMode mode) {
        String name = "batch:" + mode;
        for (long round = 1; round <= ROUNDS; round++) {
            var batch = first.createBatch(BatchOptions.defaults().executionMode(mode).skipResult());
            batch.getAtomicLong(name).incrementAndGetAsync();
            batch.getAtomicLong(name).incrementAndGetAsync();
            batch.execute();
            equal(first.getAtomicLong(name).get(), 2 * round);
        }
    }

    /** The library's hasIndex runs a script, and in a cluster a script cannot use an index. */
    void findIndex() {
        var search = first.getSearch();
        Predicate<String> exists = IS_CLUSTER ? name -> search.getIndexes().contains(name) : search::hasIndex;
        equal(exists.test("nuts"), false);
        search.createIndex("nuts", IndexOptions.defaults().prefix(List.of("nut:")), FieldIndex.text("name"));
        equal(exists.test("nuts"), true);
    }

    void fieldListeners() throws Exception {
        masters().forEach(master -> master.setConfig("notify-keyspace-events", "Th"));
        var events = new LinkedBlockingQueue<String>();
        var watched = first.getMapCacheNative("watched");
        watched.addListener((MapPutListener) (name, field) -> events.add("put " + field));
        watched.addListener((MapRemoveListener) (name, field) -> events.add("removed " + field));
        watched.addListener((MapExpiredListener) (name, field) -> events.add("expired " + field));
        var map = second.getMapCacheNative("watched");
        for (String field : List.of("a", "b,c|d")) {
            map.put(field, "1");
            equal(next(events), "put " + field);
        }
        map.remove("a");
        equal(next(events), "removed a");
        map.expireEntry("b,c|d", Duration.ofMillis(200));
        equal(next(events), "expired b,c|d");
    }

    void localCachedMap() throws Exception {
        var options = LocalCachedMapOptions.<String, String>name("local");
        var writer = first.getLocalCachedMap(options);
        var reader = second.getLocalCachedMap(options);
        for (String value : List.of("old", "new")) {
            writer.put("key", value);
            until("the reader sees " + value, () -> value.equals(reader.get("key")));
        }
    }

    void testAll() {
        test("lock", () -> exclusion(client -> client.getLock("plain")));
        test("fair lock", () -> exclusion(client -> client.getFairLock("fair")));
        test("fenced lock", this::fencedLock);
        test("read-write lock", this::readWriteLock);
        test("lease of a lock", this::lease);
        test("semaphore", this::semaphore);
        test("limiter", this::limiter);
        test("refill of a limiter", this::limiterRefill);
        test("blocking queue", this::blockingQueue);
        test("moves between queues", this::movesBetweenQueues);
        for (var mode : List.of(ExecutionMode.REDIS_WRITE_ATOMIC, ExecutionMode.REDIS_READ_ATOMIC,
                                ExecutionMode.IN_MEMORY_ATOMIC)) {
            test("skipResult in " + mode, () -> batchWithoutResults(mode));
        }
        test(IS_CLUSTER ? "getIndexes" : "hasIndex", this::findIndex);
        test("listeners on fields", this::fieldListeners);
        test("local cached map", this::localCachedMap);
    }

    public static void main(String[] arguments) {
        runAndExit(() -> new RedissonTests().testAll());
    }
}
