import java.util.List;
import java.util.function.Consumer;

/** What the environment tells a program in Java, and its loop. ../README.md describes both. */
class Environment {
    static final List<String> ADDRESSES = List.of(System.getenv("ADDRESSES").split(","));
    static final String KEY = System.getenv("KEY");
    static final String MASTER_NAME = System.getenv("MASTER_NAME");
    static final String PASSWORD = System.getenv("PASSWORD");
    static final long PAUSE_MS = Long.parseLong(System.getenv("PAUSE_MS"));
    static final boolean RETRIES = !System.getenv("RETRIES").isEmpty();

    static void keepWriting(Consumer<String> write) throws InterruptedException {
        for (long number = 0; ; number++) {
            try {
                write.accept(Long.toString(number));
                System.out.println("ok " + number);
            } catch (RuntimeException error) {
                System.out.println("failed " + number + " " + error);
            }
            Thread.sleep(PAUSE_MS);
        }
    }
}
