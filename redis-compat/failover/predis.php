<?php
// Appends numbers to a list with Predis. Each write has a new client, as each request to a PHP application has.
require_once 'Predis/Autoloader.php';
Predis\Autoloader::register();

function connect(): Predis\Client
{
    $addresses = array_map(fn ($address) => "tcp://$address", explode(',', getenv('ADDRESSES')));
    $options = ['parameters' => ['password' => getenv('PASSWORD')]];
    if (getenv('MASTER_NAME') === '') {
        return new Predis\Client($addresses[0], $options);
    }
    return new Predis\Client($addresses, $options + ['replication' => 'sentinel', 'service' => getenv('MASTER_NAME')]);
}

for ($number = 0; ; $number++) {
    try {
        connect()->rpush(getenv('KEY'), [$number]);
        echo "ok $number\n";
    } catch (Exception $error) {
        echo "failed $number ", get_class($error), " {$error->getMessage()}\n";
    }
    usleep(1000 * (int) getenv('PAUSE_MS'));
}
