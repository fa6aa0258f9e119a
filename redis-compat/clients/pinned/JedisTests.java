package tests;

import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.Callable;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.json.JSONArray;
import redis.clients.jedis.DefaultJedisClientConfig;
import redis.clients.jedis.HostAndPort;
import redis.clients.jedis.JedisPubSub;
import redis.clients.jedis.RedisClient;
import redis.clients.jedis.RedisClusterClient;
import redis.clients.jedis.RedisProtocol;
import redis.clients.jedis.RedisSentinelClient;
import redis.clients.jedis.StreamEntryID;
import redis.clients.jedis.UnifiedJedis;
import redis.clients.jedis.csc.CacheConfig;
import redis.clients.jedis.json.Path2;
import redis.clients.jedis.params.SetParams;
import redis.clients.jedis.params.SortingParams;
import redis.clients.jedis.params.XReadGroupParams;
import redis.clients.jedis.resps.Tuple;
import redis.clients.jedis.search.FTCreateParams;
import redis.clients.jedis.search.schemafields.TagField;
import redis.clients.jedis.search.schemafields.TextField;

/** Tests with Jedis, in RESP2 and RESP3, and with its near cache. */
class JedisTests extends Testing {
    final UnifiedJedis client;
    final String prefix;  // It keeps the keys of both protocols apart.

    JedisTests(RedisProtocol protocol) {
        client = connect(protocol, null);
        prefix = protocol + ":";
    }

    static UnifiedJedis connect(RedisProtocol protocol, CacheConfig cache) {
        Set<HostAndPort> addresses = ADDRESSES.stream().map(HostAndPort::from).collect(Collectors.toSet());
        var config = DefaultJedisClientConfig.builder().protocol(protocol).timeoutMillis(WITHIN_MS).build();
        if (IS_CLUSTER) {
            return RedisClusterClient.builder().nodes(addresses).clientConfig(config).cacheConfig(cache).build();
        }
        if (IS_GROUP) {
            return RedisSentinelClient.builder().masterName(MASTER_NAME).sentinels(addresses).clientConfig(config)
                .cacheConfig(cache).build();
        }
        return RedisClient.builder().hostAndPort(addresses.iterator().next()).clientConfig(config).cacheConfig(cache)
            .build();
    }

    void types() {
        String text = prefix + "text", hash = prefix + "hash", scores = prefix + "scores";
        equal(client.set(text, "gr\u00fcn", SetParams.setParams().nx().ex(3600)), "OK");
        equal(client.set(text, "other", SetParams.setParams().nx()), null);
        equal(client.getDel(text), "gr\u00fcn");
        client.hset(hash, Map.of("a", "1", "b", "2"));
        equal(client.hexpire(hash, 3600, "a", "c"), List.of(1L, -2L));
        equal(client.hgetAll(hash), Map.of("a", "1", "b", "2"));
        client.zadd(scores, Map.of("low", -1.0, "high", 2.5));
        equal(client.zrangeWithScores(scores, 0, -1), List.of(new Tuple("low", -1.0), new Tuple("high", 2.5)));
        equal(client.bzpopmax(1, scores).getValue(), new Tuple("high", 2.5));
    }

    void pipeline() {
        try (var pipeline = client.pipelined()) {
            var replies = IntStream.range(0, 200).mapToObj(n -> pipeline.incrBy(prefix + "many:" + n, n)).toList();
            pipeline.sync();
            IntStream.range(0, 200).forEach(n -> equal(replies.get(n).get(), (long) n));
        }
    }

    void transaction() {
        String key = prefix + "watched";
        for (boolean interferes : List.of(true, false)) {
            try (var transaction = client.transaction(false)) {
                transaction.watch(key);
                if (interferes) {
                    client.set(key, "10");
                }
                transaction.multi();
                transaction.incr(key);
                equal(transaction.exec(), interferes ? null : List.of(11L));
            }
        }
    }

    void script() {
        String key = prefix + "counter";
        String hash = client.scriptLoad("return {redis.call('INCRBY', KEYS[1], ARGV[1]), 'done'}", key);
        equal(client.evalsha(hash, List.of(key), List.of("5")), List.of(5L, "done"));
    }

    void channel() throws Exception {
        var events = new LinkedBlockingQueue<String>();
        var listener = new JedisPubSub() {
            @Override
            public void onSubscribe(String channel, int count) {
                events.add("subscribed");
            }

            @Override
            public void onMessage(String channel, String message) {
                events.add(message);
                unsubscribe();
            }
        };
        var listening = start(() -> client.subscribe(listener, prefix + "news"));
        equal(next(events), "subscribed");
        client.publish(prefix + "news", "hello");
        equal(next(events), "hello");
        listening.get();
    }

    void consumerGroup() {
        String key = prefix + "stream";
        client.xgroupCreate(key, "group", StreamEntryID.XGROUP_LAST_ENTRY, true);
        var id = client.xadd(key, StreamEntryID.NEW_ENTRY, Map.of("job", "1"));
        var read = client.xreadGroupAsMap("group", "worker", XReadGroupParams.xReadGroupParams(),
                                          Map.of(key, StreamEntryID.XREADGROUP_UNDELIVERED_ENTRY));
        equal(read.get(key).get(0).getFields(), Map.of("job", "1"));
        equal(client.xinfoGroups(key).get(0).getPending(), 1L);
        equal(client.xack(key, "group", id), 1L);
    }

    void json() {
        String key = prefix + "document";
        client.jsonSet(key, "{\"tags\": [\"a\"]}");
        equal(client.jsonArrAppendWithEscape(key, Path2.of("$.tags"), "b"), List.of(2L));
        equal(((JSONArray) client.jsonGet(key, Path2.of("$.tags[*]"))).toList(), List.of("a", "b"));
    }

    void search() {
        String index = prefix + "nuts", nut = prefix + "nut:";
        client.ftCreate(index, FTCreateParams.createParams().prefix(nut), TextField.of("name"), TagField.of("origin"));
        for (int number = 0; number < 6; number++) {
            client.hset(nut + number, Map.of("name", "roasted cobnuts", "origin", number % 2 == 0 ? "Kent" : "Ordu"));
        }
        var found = client.ftSearch(index, "cobnuts @origin:{Kent}").getDocuments();
        equal(found.stream().map(document -> document.getId()).sorted().toList(), List.of(nut + 0, nut + 2, nut + 4));
    }

    /** The read is answered by the near cache, until another client changes its key. */
    static void checkInvalidated(UnifiedJedis near, Callable<Object> read, Body change, Object changed)
            throws Exception {
        read.call();
        long hits = near.getCache().getStats().getHitCount();
        check(!changed.equals(read.call()), "the value is still the old one");
        equal(near.getCache().getStats().getHitCount(), hits + 1);
        change.run();
        until("the near cache has the new value " + changed, () -> changed.equals(read.call()));
    }

    static void testNearCache(UnifiedJedis writer) {
        var near = connect(RedisProtocol.RESP3, CacheConfig.builder().build());
        test("near cache after a write", () -> {
            writer.set("near:text", "old");
            checkInvalidated(near, () -> near.get("near:text"), () -> writer.set("near:text", "new"), "new");
            checkInvalidated(near, () -> near.hgetAll("near:hash"), () -> writer.hset("near:hash", "a", "1"),
                             Map.of("a", "1"));
        });
        test("near cache of several keys", () -> checkInvalidated(
            near, () -> near.sunion("{near}:a", "{near}:b"), () -> writer.sadd("{near}:b", "1"), Set.of("1")));
        test("near cache after an expiry", () -> {
            writer.hset("near:brief", Map.of("a", "1", "b", "2"));
            Callable<Object> read = () -> near.hgetAll("near:brief");
            checkInvalidated(near, read, () -> writer.hpexpire("near:brief", 200, "a"), Map.of("b", "2"));
            checkInvalidated(near, read, () -> writer.pexpire("near:brief", 200), Map.of());
        });
        test("near cache of SORT_RO", () -> {
            var cachesAll = connect(RedisProtocol.RESP3, CacheConfig.builder().cacheable((name, keys) -> true).build());
            writer.rpush("near:list", "3", "1");
            checkInvalidated(cachesAll, () -> cachesAll.sortReadonly("near:list", new SortingParams()),
                             () -> writer.rpush("near:list", "2"), List.of("1", "2", "3"));
        });
        test("near cache after FLUSHALL", () -> {
            writer.set("near:flushed", "1");
            checkInvalidated(near, () -> near.exists("near:flushed"), writer::flushAll, false);
        });
    }

    void testCommands() {
        test(prefix + "types", this::types);
        test(prefix + "pipeline", this::pipeline);
        if (!IS_CLUSTER) {  // The client for clusters has no transactions.
            test(prefix + "transaction", this::transaction);
        }
        test(prefix + "script", this::script);
        test(prefix + "channel", this::channel);
        test(prefix + "consumer group", this::consumerGroup);
        test(prefix + "json", this::json);
        test(prefix + "search", this::search);
    }

    public static void main(String[] arguments) {
        runAndExit(() -> {
            new JedisTests(RedisProtocol.RESP2).testCommands();
            var tests = new JedisTests(RedisProtocol.RESP3);
            tests.testCommands();
            testNearCache(tests.client);
        });
    }
}
