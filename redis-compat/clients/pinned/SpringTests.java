package tests;

import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.atomic.AtomicInteger;
import org.springframework.boot.autoconfigure.EnableAutoConfiguration;
import org.springframework.boot.builder.SpringApplicationBuilder;
import org.springframework.cache.annotation.CacheEvict;
import org.springframework.cache.annotation.Cacheable;
import org.springframework.cache.annotation.EnableCaching;
import org.springframework.context.ApplicationContext;
import org.springframework.context.annotation.Import;
import org.springframework.context.event.EventListener;
import org.springframework.data.annotation.Id;
import org.springframework.data.redis.connection.RedisConnectionFactory;
import org.springframework.data.redis.connection.lettuce.LettuceConnectionFactory;
import org.springframework.data.redis.core.RedisHash;
import org.springframework.data.redis.core.RedisKeyExpiredEvent;
import org.springframework.data.redis.core.RedisKeyValueAdapter.EnableKeyspaceEvents;
import org.springframework.data.redis.core.StringRedisTemplate;
import org.springframework.data.redis.core.TimeToLive;
import org.springframework.data.redis.core.index.Indexed;
import org.springframework.data.redis.repository.configuration.EnableRedisRepositories;
import org.springframework.data.repository.CrudRepository;
import org.springframework.session.FindByIndexNameSessionRepository;
import org.springframework.session.Session;
import org.springframework.session.data.redis.RedisIndexedSessionRepository;
import org.springframework.session.data.redis.config.annotation.web.http.EnableRedisIndexedHttpSession;
import org.springframework.session.events.SessionDestroyedEvent;

/**
 * Tests with a Spring Boot application on Lettuce: its cache, its sessions and its repositories.
 *
 * Spring listens for expired keys at one node only. So in a cluster, no test waits for such an event.
 */
class SpringTests extends Testing {
    static final AtomicInteger computations = new AtomicInteger();
    static final BlockingQueue<String> destroyedSessions = new LinkedBlockingQueue<>();
    static final BlockingQueue<Object> expiredOffers = new LinkedBlockingQueue<>();

    @RedisHash("offers")
    public record Offer(@Id String id, @Indexed String shop, List<String> items, @TimeToLive Long seconds) {}

    public interface Offers extends CrudRepository<Offer, String> {
        List<Offer> findByShop(String shop);
    }

    static class Prices {
        /** Each computation gives another result. */
        @Cacheable("prices")
        public int of(String item) {
            return computations.incrementAndGet();
        }

        @CacheEvict("prices")
        public void forget(String item) {}

        @CacheEvict(cacheNames = "prices", allEntries = true)
        public void forgetAll() {}
    }

    @EnableAutoConfiguration
    @EnableCaching
    @EnableRedisIndexedHttpSession(cleanupCron = "-")
    @EnableRedisRepositories(considerNestedRepositories = true, enableKeyspaceEvents = EnableKeyspaceEvents.ON_STARTUP)
    @Import(Prices.class)
    static class Application {
        @EventListener
        void onDestroyed(SessionDestroyedEvent event) {
            destroyedSessions.add(event.getSessionId());
        }

        @EventListener
        void onExpired(RedisKeyExpiredEvent<?> event) {
            if (event.getValue() != null) {
                expiredOffers.add(event.getValue());
            }
        }
    }

    static ApplicationContext startApplication() {
        String addresses = String.join(",", ADDRESSES);
        var properties = new HashMap<String, Object>(Map.of(
            "spring.cache.type", "redis", "spring.cache.redis.time-to-live", "1h",
            "spring.data.redis.timeout", WITHIN.toString()));
        if (IS_CLUSTER) {
            properties.put("spring.data.redis.cluster.nodes", addresses);
        } else if (IS_GROUP) {
            properties.put("spring.data.redis.sentinel.master", MASTER_NAME);
            properties.put("spring.data.redis.sentinel.nodes", addresses);
        } else {
            properties.put("spring.data.redis.url", "redis://" + addresses);
        }
        return new SpringApplicationBuilder(Application.class).properties(properties).run();
    }

    /** Spring writes to its cache in the background. */
    static void cache(Prices prices, StringRedisTemplate redis) throws Exception {
        int first = prices.of("nuts");
        List.of("figs", "plums", "dates").forEach(prices::of);
        until("all prices are cached", () -> redis.keys("prices::*").size() == 4);
        equal(prices.of("nuts"), first);
        check(redis.getExpire("prices::nuts") > 0, "the price has a TTL");
        prices.forget("nuts");
        until("one price is evicted", () -> redis.keys("prices::*").size() == 3);
        prices.forgetAll();
        until("all prices are evicted", () -> redis.keys("prices::*").isEmpty());
        equal(prices.of("nuts"), first + 4);
    }

    static <S extends Session> S logIn(FindByIndexNameSessionRepository<S> sessions, String user) {
        S session = sessions.createSession();
        session.setAttribute(FindByIndexNameSessionRepository.PRINCIPAL_NAME_INDEX_NAME, user);
        session.setAttribute("cart", List.of("nuts"));
        sessions.save(session);
        return session;
    }

    static <S extends Session> void sessions(FindByIndexNameSessionRepository<S> sessions) {
        S session = logIn(sessions, "ann");
        String oldId = session.getId(), newId = session.changeSessionId();
        sessions.save(session);
        equal(sessions.findById(oldId), null);
        equal(sessions.findById(newId).getAttribute("cart"), List.of("nuts"));
        equal(sessions.findByPrincipalName("ann").keySet(), Set.of(newId));
        sessions.deleteById(newId);
        equal(sessions.findById(newId), null);
    }

    static <S extends Session> void sessionExpiry(FindByIndexNameSessionRepository<S> sessions) throws Exception {
        S session = logIn(sessions, "bob");
        session.setMaxInactiveInterval(Duration.ofSeconds(1));
        sessions.save(session);
        until("the session has expired", () -> sessions.findById(session.getId()) == null);
        if (!IS_CLUSTER) {
            until("the application hears of it", () -> destroyedSessions.contains(session.getId()));
        }
    }

    static void repository(Offers offers) {
        var offer = new Offer("1", "north", List.of("nuts", "figs"), null);
        offers.saveAll(List.of(offer, new Offer("2", "north", List.of("plums"), null)));
        offers.save(new Offer("2", "south", List.of("plums"), null));
        equal(offers.findByShop("north").stream().map(Offer::items).toList(), List.of(offer.items()));
        offers.deleteById("2");
        equal(offers.findByShop("south"), List.of());
        equal(offers.count(), 1L);
    }

    static void repositoryExpiry(Offers offers, StringRedisTemplate redis) throws Exception {
        offers.save(new Offer("3", "east", List.of("dates"), 2L));
        until("the offer has expired", () -> offers.findById("3").isEmpty());
        if (!IS_CLUSTER) {
            equal(((Offer) next(expiredOffers)).items(), List.of("dates"));
            until("the offer has left its index", () -> !redis.hasKey("offers:shop:east"));
        }
    }

    public static void main(String[] arguments) {
        runAndExit(() -> {
            var application = startApplication();
            var connections = application.getBean(RedisConnectionFactory.class);
            check(connections instanceof LettuceConnectionFactory, "Spring has chosen Lettuce");
            var redis = application.getBean(StringRedisTemplate.class);
            var sessions = application.getBean(RedisIndexedSessionRepository.class);
            var offers = application.getBean(Offers.class);
            test("cache", () -> cache(application.getBean(Prices.class), redis));
            test("sessions", () -> sessions(sessions));
            test("expiry of a session", () -> sessionExpiry(sessions));
            test("repository", () -> repository(offers));
            test("expiry in a repository", () -> repositoryExpiry(offers, redis));
        });
    }
}
