import java.util.List;
import org.redisson.Redisson;
import org.redisson.api.RedissonClient;
import org.redisson.client.codec.StringCodec;
import org.redisson.config.Config;

/** Appends numbers to a list with Redisson. */
class RedissonWriter extends Environment {
    static RedissonClient connect() {
        String[] urls = ADDRESSES.stream().map(address -> "redis://" + address).toArray(String[]::new);
        var config = new Config().setPassword(PASSWORD);
        if (MASTER_NAME.isEmpty()) {
            config.useSingleServer().setAddress(urls[0]);
        } else {
            config.useSentinelServers().setMasterName(MASTER_NAME).addSentinelAddress(urls);
        }
        return Redisson.create(config);
    }

    public static void main(String[] arguments) throws InterruptedException {
        List<String> list = connect().getList(KEY, StringCodec.INSTANCE);
        keepWriting(list::add);
    }
}
