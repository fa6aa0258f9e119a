import java.util.List;
import org.redisson.Redisson;
import org.redisson.client.codec.StringCodec;
import org.redisson.config.Config;

/** Appends numbers to a list with Redisson. */
class RedissonWriter extends Environment {
    public static void main(String[] arguments) throws InterruptedException {
        String[] urls = ADDRESSES.stream().map(address -> "redis://" + address).toArray(String[]::new);
        var config = new Config().setPassword(PASSWORD);
        if (MASTER_NAME.isEmpty()) {
            config.useSingleServer().setAddress(urls[0]);
        } else {
            config.useSentinelServers().setMasterName(MASTER_NAME).addSentinelAddress(urls);
        }
        List<String> list = Redisson.create(config).getList(KEY, StringCodec.INSTANCE);
        keepWriting(list::add);
    }
}
