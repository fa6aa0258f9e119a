import io.lettuce.core.RedisClient;

/** Appends numbers to a list with Lettuce. */
class LettuceWriter extends Environment {
    public static void main(String[] arguments) throws InterruptedException {
        String server = ":" + PASSWORD + "@" + String.join(",", ADDRESSES);
        String uri = MASTER_NAME.isEmpty() ? "redis://" + server : "redis-sentinel://" + server + "#" + MASTER_NAME;
        var commands = RedisClient.create(uri).connect().sync();
        keepWriting(number -> commands.rpush(KEY, number));
    }
}
