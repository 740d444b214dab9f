"""redis-py's cluster mode. It takes the arguments of support.js. The last step kills a leader."""
import json
import logging
import os
import signal
import sys
import time
from collections.abc import Callable
from typing import Any

import redis  # type: ignore[import]

PORT, _, PASSWORD, PROCESS_IDS = sys.argv[1:]
KEYS = sorted(f"key:{number}" for number in range(60))
ADDRESS = {"host": "127.0.0.1", "port": int(PORT)}
SETTINGS = {"password": PASSWORD, "decode_responses": True, "socket_timeout": 60}
# redis-py 4.3 raises IndexError after it has read a map in which only former replicas lead.
ERRORS = (redis.RedisError, redis.exceptions.RedisClusterException, IndexError)


def connect(**options: object) -> Any:
    return redis.RedisCluster(**SETTINGS, **(options or ADDRESS))


def repeat(step: Callable[[], Any]) -> Any:
    deadline = time.monotonic() + 30
    while True:
        try:
            return step()
        except ERRORS:
            if time.monotonic() > deadline:
                raise
            time.sleep(0.1)


def reaches_every_shard() -> None:
    cluster = connect()
    cluster.set("old", 1)
    cluster.flushall()
    pipeline = cluster.pipeline()
    for key in KEYS:
        pipeline.set(key, key).get(key)
    assert pipeline.execute()[1::2] == cluster.mget_nonatomic(KEYS) == KEYS


def finds_every_key() -> None:
    cluster = connect()
    assert sorted(cluster.scan_iter(count=7)) == KEYS
    for nodes in cluster.PRIMARIES, cluster.ALL_NODES:
        assert sorted(cluster.keys(target_nodes=nodes)) == KEYS
        assert cluster.dbsize(target_nodes=nodes) == len(KEYS)


def runs_scripts_and_locks() -> None:
    cluster = connect()
    digest = cluster.script_load("return redis.call('GET', KEYS[1])")
    assert [cluster.evalsha(digest, 1, key) for key in KEYS] == KEYS
    for key in KEYS[:8]:
        with cluster.lock(f"lock:{key}", timeout=20) as lock:
            assert lock.owned()


def reads_from_replicas() -> None:
    cluster = connect(**ADDRESS, read_from_replicas=True)
    values = [cluster.get(key) for key in KEYS]
    assert all(value in (key, None) for key, value in zip(KEYS, values)), values
    if None in values:
        raise redis.exceptions.TryAgainError("a replica has not applied the writes yet")


def receives_messages() -> None:
    cluster = connect()
    subscriber = cluster.pubsub()
    subscriber.subscribe("news")
    messages = subscriber.listen()
    assert next(messages)["type"] == "subscribe"
    for node in cluster.get_nodes():
        cluster.publish("news", node.name, target_nodes=node)
        assert next(messages)["data"] == node.name


def outlasts_a_failover() -> None:
    cluster = connect()
    leader = cluster.nodes_manager.get_node_from_slot(0)
    if redis.VERSION < (4, 4):
        # It raises "cannot pickle" when it opens a connection to a startup node a second time.
        cluster = connect(dynamic_startup_nodes=False, startup_nodes=[
            redis.cluster.ClusterNode(node.host, node.port, None,
                                      redis.Redis(node.host, node.port, **SETTINGS))
            for node in cluster.get_nodes()])
    for key in KEYS:
        if key == KEYS[len(KEYS) // 2]:
            os.kill(json.loads(PROCESS_IDS)[str(leader.port)], signal.SIGKILL)
        repeat(lambda: cluster.set(key, f"last {key}"))
    for key in KEYS:
        assert repeat(lambda: cluster.get(key)) == f"last {key}"


logging.disable()
for each in (reaches_every_shard, finds_every_key, runs_scripts_and_locks, reads_from_replicas,
             receives_messages):
    print(each.__name__, flush=True)
    repeat(each)  # a slow host causes elections
outlasts_a_failover()
print("passed")
