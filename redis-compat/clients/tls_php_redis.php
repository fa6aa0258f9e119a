<?php
// Debian's php-redis over TLS: php tls_php_redis.php PORT FOLDER_OF_CERTIFICATES
[, $port, $folder] = $argv;
$trust = ['cafile' => "$folder/ca.crt"];
$identity = ['local_cert' => "$folder/client.crt", 'local_pk' => "$folder/client.key"];

function connect(array $tls): Redis {
    global $port;
    $client = new Redis();
    $client->connect('tls://localhost', (int) $port, 60, null, 0, 60, ['stream' => $tls]);
    return $client;
}

$tests = [
    'large_value' => function (Redis $client): bool {
        $value = random_bytes(1000000);
        return $client->set('large', $value) && $client->get('large') === $value;
    },
    'pipeline' => function (Redis $client): bool {
        $client->pipeline();
        for ($i = 0; $i < 1000; $i++) $client->incr('n');
        return $client->exec() === range(1, 1000);
    },
    'refused_without_certificate' => function () use ($trust): bool {
        try {
            return !@connect($trust)->ping();
        } catch (RedisException) {
            return true;
        }
    },
];
foreach ($tests as $name => $test) {
    try {
        echo $test(connect($trust + $identity)) ? "ok $name\n" : "not ok $name: a wrong reply\n";
    } catch (RedisException $error) {
        echo "not ok $name: {$error->getMessage()}\n";
    }
}
