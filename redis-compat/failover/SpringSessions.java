import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.time.Duration;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import org.springframework.context.annotation.AnnotationConfigApplicationContext;
import org.springframework.context.annotation.Bean;
import org.springframework.context.event.EventListener;
import org.springframework.data.redis.connection.RedisSentinelConfiguration;
import org.springframework.data.redis.connection.lettuce.LettuceConnectionFactory;
import org.springframework.session.Session;
import org.springframework.session.SessionRepository;
import org.springframework.session.data.redis.RedisIndexedSessionRepository;
import org.springframework.session.data.redis.config.annotation.web.http.EnableRedisIndexedHttpSession;
import org.springframework.session.events.SessionExpiredEvent;

/**
 * Creates sessions that expire after a second, and appends the number of each expired one to DONE_FILE.
 *
 * Spring Session learns of an expiry from a keyspace event. It turns those on with CONFIG SET, once, at its start.
 */
class SpringSessions extends Environment {
    static final Map<String, String> numbersById = new ConcurrentHashMap<>();

    @EnableRedisIndexedHttpSession(redisNamespace = "${KEY}")
    static class Application {
        @Bean
        LettuceConnectionFactory connections() {
            if (MASTER_NAME.isEmpty()) {
                String uri = "redis://:" + PASSWORD + "@" + ADDRESSES.get(0);
                return new LettuceConnectionFactory(LettuceConnectionFactory.createRedisConfiguration(uri));
            }
            var sentinels = new RedisSentinelConfiguration(MASTER_NAME, Set.copyOf(ADDRESSES));
            sentinels.setPassword(PASSWORD);
            return new LettuceConnectionFactory(sentinels);
        }

        @EventListener
        void onExpired(SessionExpiredEvent event) throws IOException {
            String line = numbersById.get(event.getSessionId()) + "\n";
            Files.writeString(Path.of(System.getenv("DONE_FILE")), line, StandardOpenOption.APPEND);
        }
    }

    static <S extends Session> void create(SessionRepository<S> sessions, String number) {
        S session = sessions.createSession();
        session.setMaxInactiveInterval(Duration.ofSeconds(1));
        numbersById.put(session.getId(), number);
        sessions.save(session);
    }

    public static void main(String[] arguments) throws InterruptedException {
        var application = new AnnotationConfigApplicationContext(Application.class);
        var sessions = application.getBean(RedisIndexedSessionRepository.class);
        keepWriting(number -> create(sessions, number));
    }
}
