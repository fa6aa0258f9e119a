package tests;

import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.Callable;
import java.util.concurrent.Future;
import java.util.concurrent.FutureTask;
import java.util.concurrent.TimeUnit;

/** What the tests in Java share. ../../README.md describes the environment variables and the output. */
class Testing {
    static final List<String> ADDRESSES = List.of(System.getenv("ADDRESSES").split(","));
    static final String MASTER_NAME = System.getenv("MASTER_NAME");
    static final boolean IS_GROUP = MASTER_NAME != null;
    static final boolean IS_CLUSTER = System.getenv("CLUSTER") != null;
    static final Duration WITHIN = Duration.ofMinutes(1);  // Whatever takes longer hangs.
    static final int WITHIN_MS = (int) WITHIN.toMillis();

    private static int exitStatus = 0;

    interface Body {
        void run() throws Exception;
    }

    interface Worker {
        void run(int number) throws Exception;
    }

    /** Runs the tests, and exits although the libraries still have threads. */
    static void runAndExit(Body tests) {
        try {
            tests.run();
        } catch (Throwable error) {
            error.printStackTrace();
            exitStatus = 1;
        }
        System.exit(exitStatus);
    }

    static void test(String name, Body body) {
        try {
            start(body).get(2 * WITHIN_MS, TimeUnit.MILLISECONDS);
            System.out.println("ok " + name);
        } catch (Exception error) {
            Throwable cause = error;
            while (cause.getCause() != null) {
                cause = cause.getCause();
            }
            System.out.println("not ok " + name + ": " + cause);
            exitStatus = 1;
        }
    }

    static Future<Void> start(Body body) {
        var task = new FutureTask<Void>(() -> {
            body.run();
            return null;
        });
        new Thread(task).start();
        return task;
    }

    static void together(int threads, Worker worker) throws Exception {
        var tasks = new ArrayList<Future<Void>>();
        for (int thread = 0; thread < threads; thread++) {
            int number = thread;
            tasks.add(start(() -> worker.run(number)));
        }
        for (var task : tasks) {
            task.get();
        }
    }

    static void check(boolean holds, String what) {
        if (!holds) {
            throw new AssertionError("it is not true that " + what);
        }
    }

    static void equal(Object found, Object expected) {
        if (!Objects.equals(found, expected)) {
            throw new AssertionError(found + " is not " + expected);
        }
    }

    static void until(String what, Callable<Boolean> holds) throws Exception {
        long start = System.nanoTime();
        while (!holds.call()) {
            check(System.nanoTime() - start < WITHIN.toNanos(), what);
            Thread.sleep(20);
        }
    }

    /** Returns null if nothing arrives. */
    static <T> T next(BlockingQueue<T> events) throws InterruptedException {
        return events.poll(WITHIN_MS, TimeUnit.MILLISECONDS);
    }
}
