import java.time.Duration;
import java.util.LinkedHashSet;
import redis.clients.jedis.DefaultJedisClientConfig;
import redis.clients.jedis.HostAndPort;
import redis.clients.jedis.RedisClient;
import redis.clients.jedis.RedisSentinelClient;
import redis.clients.jedis.UnifiedJedis;
import redis.clients.jedis.executors.RetryableCommandExecutor;
import redis.clients.jedis.providers.ConnectionProvider;
import redis.clients.jedis.providers.PooledConnectionProvider;
import redis.clients.jedis.providers.SentineledConnectionProvider;

/** Appends numbers to a list with Jedis. */
class JedisWriter extends Environment {
    static UnifiedJedis connect() {
        // Jedis asks the Sentinels in the order of this set.
        var addresses = new LinkedHashSet<>(ADDRESSES.stream().map(HostAndPort::from).toList());
        var first = HostAndPort.from(ADDRESSES.get(0));
        var config = DefaultJedisClientConfig.builder().password(PASSWORD).build();
        if (RETRIES) {
            var sentinelConfig = DefaultJedisClientConfig.builder().build();
            ConnectionProvider provider = MASTER_NAME.isEmpty()
                ? new PooledConnectionProvider(first, config)
                : new SentineledConnectionProvider(MASTER_NAME, config, addresses, sentinelConfig);
            var executor = new RetryableCommandExecutor(provider, 20, Duration.ofSeconds(20));
            return RedisClient.builder().connectionProvider(provider).commandExecutor(executor).build();
        }
        return MASTER_NAME.isEmpty()
            ? RedisClient.builder().hostAndPort(first).clientConfig(config).build()
            : RedisSentinelClient.builder().masterName(MASTER_NAME).sentinels(addresses).clientConfig(config).build();
    }

    public static void main(String[] arguments) throws InterruptedException {
        var client = connect();
        keepWriting(number -> client.rpush(KEY, number));
    }
}
