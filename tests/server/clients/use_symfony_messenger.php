<?php
// Symfony Messenger's Redis transport. "send" leaves one message with a consumer that never returns.
require 'Symfony/Component/Messenger/autoload.php';
require_once 'Symfony/Component/Messenger/Bridge/Redis/autoload.php';

use Symfony\Component\Messenger\Bridge\Redis\Transport\{Connection, RedisTransport};
use Symfony\Component\Messenger\Handler\HandlersLocator;
use Symfony\Component\Messenger\Middleware\HandleMessageMiddleware;
use Symfony\Component\Messenger\Stamp\DelayStamp;
use Symfony\Component\Messenger\{Envelope, MessageBus, Worker};

const JOBS = 200;

class Job {
    public function __construct(public int $number) {}
}

[, $port, $role] = $argv;
$transport = new RedisTransport(Connection::fromDsn(
    "redis://127.0.0.1:$port/jobs/workers/$role",
    ['delete_after_ack' => true, 'redeliver_timeout' => 1, 'claim_interval' => 50]));

if ($role === 'send') {
    foreach (range(1, JOBS) as $number) {
        $transport->send(new Envelope(new Job($number), $number % 50 ? [] : [new DelayStamp(300)]));
    }
    exit($transport->get()[0]->getMessage()->number === 1 ? "passed\n" : 1);
}

$handled = [];
$handle = function (Job $job) use (&$handled, &$worker) {
    $handled[] = $job->number;
    if (count($handled) === JOBS) $worker->stop();
    if ($job->number === 7) throw new RuntimeException('rejected');
};
$bus = new MessageBus([new HandleMessageMiddleware(new HandlersLocator([Job::class => [$handle]]))]);
$worker = new Worker(['jobs' => $transport], $bus);
$worker->run(['sleep' => 20000]);

sort($handled);
$redis = new Redis();
$redis->connect('127.0.0.1', (int) $port);
$left = $redis->xPending('jobs', 'workers')[0] + $redis->xLen('jobs');
exit($handled === range(1, JOBS) && $left === 0 ? "passed\n" : 1);
