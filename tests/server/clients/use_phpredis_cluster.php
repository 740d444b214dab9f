<?php
// phpredis's cluster mode. It takes the arguments of support.js, and kills a leader.
[, , , $password, $processes] = $argv;
$processes = json_decode($processes, true);
$seeds = array_map(fn ($port) => "127.0.0.1:$port", array_keys($processes));
$connect = fn () => new RedisCluster(null, $seeds, 10, 10, false, $password);
$keys = array_map(fn ($number) => "key:$number", range(10, 69));

function expect($found, $wanted) {
    if ($found !== $wanted) throw new Exception("unexpected: " . json_encode($found));
}

function eventually($step) {
    for ($deadline = time() + 60; ; usleep(100000)) {
        try {
            return $step();
        } catch (Exception $error) {
            if (time() > $deadline) throw $error;
        }
    }
}

function check($cluster, $keys) {
    [$found, $size] = [[], 0];
    foreach ($cluster->_masters() as $master) {
        $size += $cluster->dbSize($master);
        $cursor = null;
        do {
            array_push($found, ...($cluster->scan($cursor, $master, "*", 7) ?: []));
        } while ($cursor);
    }
    $listed = $cluster->keys("*");
    sort($found);
    sort($listed);
    expect([$found, $listed, $size], [$keys, $keys, count($keys)]);
    $cluster->setOption(RedisCluster::OPT_SLAVE_FAILOVER, RedisCluster::FAILOVER_DISTRIBUTE);
    expect(array_map([$cluster, "get"], $keys), $keys);
}

// Each step connects anew, as each of a PHP application's requests does.
eventually(function () use ($connect, $keys) {
    $cluster = $connect();
    foreach ($cluster->_masters() as $master) $cluster->flushAll($master);
    foreach ($keys as $key) expect($cluster->set($key, $key), true);
});
eventually(fn () => check($connect(), $keys));
posix_kill($processes[$connect()->_masters()[0][1]], 9);
eventually(fn () => check($connect(), $keys));
echo "passed\n";
