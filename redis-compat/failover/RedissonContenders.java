import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Callable;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import java.util.stream.Stream;
import org.redisson.api.RFencedLock;
import org.redisson.api.RLock;
import org.redisson.api.RateType;
import org.redisson.api.RedissonClient;
import org.redisson.client.RedisException;
import org.redisson.client.codec.StringCodec;

/**
 * Several threads contend for two locks and two limiters of Redisson. The process sees what all of them are granted,
 * and prints `violated WHAT` if that breaks an invariant.
 *
 * A holder keeps its lock until it has appended a number to the list. So the locks are held throughout a failover, and
 * a new master that has forgotten one lets a second holder in.
 */
class RedissonContenders extends Environment {
    static final int CLIENTS = 2;
    static final int THREADS = 6;
    static final long WAIT_SECONDS = 5;
    static final long BUDGET = 1_000_000;  // permits for a day, which no run uses up
    static final int WINDOW_PERMITS = 20;
    static final Duration WINDOW = Duration.ofSeconds(5);

    /** The times before a request and after its reply. Redisson's limiters go by the same clock. */
    record Grant(long askedMs, long answeredMs) {}

    static final AtomicLong numbers = new AtomicLong();
    static final AtomicInteger plainHolders = new AtomicInteger(), fencedHolders = new AtomicInteger();
    static final AtomicLong lastToken = new AtomicLong(), budgetSpent = new AtomicLong();
    static final List<Grant> windowGrants = new ArrayList<>();

    static void check(boolean holds, String invariant, Object found) {
        if (!holds) {
            System.out.println("violated " + invariant + ": " + found);
        }
    }

    /** Each failed attempt is reported under a number of its own. */
    static <T> T persistently(Callable<T> attempt) throws Exception {
        while (true) {
            try {
                return attempt.call();
            } catch (RedisException error) {
                System.out.println("failed " + numbers.getAndIncrement() + " " + error);
                Thread.sleep(PAUSE_MS);
            }
        }
    }

    static void spendBudget(RedissonClient client) {
        var limiter = client.getRateLimiter(KEY + ":budget");
        if (limiter.tryAcquire()) {
            long spent = budgetSpent.incrementAndGet(), counted = BUDGET - limiter.availablePermits();
            check(counted >= spent, "the limiter counts each granted permit", counted + " of " + spent);
        }
    }

    static void enterWindow(RedissonClient client) {
        long askedMs = System.currentTimeMillis();
        if (client.getRateLimiter(KEY + ":window").tryAcquire()) {
            synchronized (windowGrants) {
                long nowMs = System.currentTimeMillis();
                windowGrants.add(new Grant(askedMs, nowMs));
                windowGrants.removeIf(grant -> grant.askedMs() <= nowMs - WINDOW.toMillis());
                check(windowGrants.size() <= WINDOW_PERMITS, "the limiter keeps its rate", windowGrants);
            }
        }
    }

    static boolean tryLock(RLock lock) throws InterruptedException {
        if (!(lock instanceof RFencedLock fenced)) {
            return lock.tryLock(WAIT_SECONDS, TimeUnit.SECONDS);
        }
        Long token = fenced.tryLockAndGetToken(WAIT_SECONDS, TimeUnit.SECONDS);
        if (token != null) {
            long last = lastToken.getAndSet(token);
            check(token > last, "each holder has a higher token", token + " after " + last);
        }
        return token != null;
    }

    /** A failed attempt may have taken the lock, so the thread can hold it more than once. */
    static Void release(RLock lock) {
        while (lock.isHeldByCurrentThread()) {
            try {
                lock.unlock();
            } catch (IllegalMonitorStateException error) {
                check(false, "a holder can unlock", error);
            }
        }
        return null;
    }

    static void appendUnder(RLock lock, AtomicInteger holders, List<String> list) throws Exception {
        if (persistently(() -> tryLock(lock))) {
            check(holders.incrementAndGet() == 1, "a lock has one holder", lock.getName());
            Thread.sleep(PAUSE_MS);
            System.out.println("ok " + persistently(() -> {
                String number = Long.toString(numbers.getAndIncrement());
                list.add(number);
                return number;
            }));
            check(persistently(lock::isHeldByCurrentThread), "the master knows the holder", lock.getName());
            holders.decrementAndGet();
        }
        persistently(() -> release(lock));
    }

    static void contend(RedissonClient client) throws Exception {
        List<String> list = client.getList(KEY, StringCodec.INSTANCE);
        while (true) {
            persistently(() -> {
                spendBudget(client);
                enterWindow(client);
                return null;
            });
            appendUnder(client.getLock(KEY + ":plain"), plainHolders, list);
            appendUnder(client.getFencedLock(KEY + ":fenced"), fencedHolders, list);
        }
    }

    /** An unexpected error ends the process, and so fails the scenario. */
    static void startContender(RedissonClient client) {
        new Thread(() -> {
            try {
                contend(client);
            } catch (Exception error) {
                error.printStackTrace();
                System.exit(1);
            }
        }).start();
    }

    /** The first write lets the kills begin, so all clients connect before it. */
    public static void main(String[] arguments) {
        List<RedissonClient> clients = Stream.generate(RedissonWriter::connect).limit(CLIENTS).toList();
        clients.get(0).getRateLimiter(KEY + ":budget").trySetRate(RateType.OVERALL, BUDGET, Duration.ofDays(1));
        clients.get(0).getRateLimiter(KEY + ":window").trySetRate(RateType.OVERALL, WINDOW_PERMITS, WINDOW);
        for (int thread = 0; thread < THREADS; thread++) {
            startContender(clients.get(thread % CLIENTS));
        }
    }
}
