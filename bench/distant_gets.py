"""200 concurrent gets over a link of 20 ms, beside redis-py's asyncio and ioredis.

All clients use one ashlar-server through a proxy that delays each chunk. The first burst follows
one get, and the later figure is the median of nine more bursts.
"""
import asyncio
import contextlib
import importlib
import json
import multiprocessing
import os
import socket
import statistics
import subprocess
import time
from collections.abc import Awaitable, Callable
from pathlib import Path

from serving.engines import Setup, temporary_engine

ROOT = Path(__file__).resolve().parent.parent
KEYS = [f"key{number}" for number in range(200)]
BURSTS = 10
ONE_WAY_SECONDS = 0.01
NODE_SCRIPT = """
const [name, library, url, bursts, ...keys] = process.argv.slice(1);
(async () => {
  const db = name === "ashlar" ? await require(library).connect(url) : new (require(library))(url);
  await db.get(keys[0]);
  const seconds = [];
  while (seconds.length < bursts) {
    const start = performance.now();
    require("node:assert").deepEqual(await Promise.all(keys.map((key) => db.get(key))), keys);
    seconds.push((performance.now() - start) / 1000);
  }
  console.log(JSON.stringify(seconds));
  await (name === "ashlar" ? db.close() : db.quit());
})();
"""


async def run_proxy(listener: socket.socket, port: int) -> None:
    async def pump(source: asyncio.StreamReader, sink: asyncio.StreamWriter) -> None:
        sink.get_extra_info("socket").setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        with contextlib.closing(sink), contextlib.suppress(OSError):
            while chunk := await source.read(1 << 16):
                asyncio.get_running_loop().call_later(ONE_WAY_SECONDS, sink.write, chunk)
            await asyncio.sleep(2 * ONE_WAY_SECONDS)

    async def serve(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        await asyncio.sleep(2 * ONE_WAY_SECONDS)  # TCP's handshake
        replies, requests = await asyncio.open_connection("127.0.0.1", port)
        await asyncio.gather(pump(reader, requests), pump(replies, writer))

    await (await asyncio.start_server(serve, sock=listener, backlog=1024)).serve_forever()


async def time_bursts(get: Callable[[str], Awaitable[bytes]]) -> list[float]:
    await get(KEYS[0])
    seconds = []
    for _ in range(BURSTS):
        start = time.perf_counter()
        if await asyncio.gather(*map(get, KEYS)) != [key.encode() for key in KEYS]:
            raise AssertionError("a get returned a wrong value")
        seconds.append(time.perf_counter() - start)
    return seconds


async def time_python(url: str) -> list[list[float]]:
    async with importlib.import_module("ashlar.aio").connect(url) as db:
        await db.raw.update({key: key.encode() for key in KEYS})
        own = await time_bursts(db.raw.get)
    peer = importlib.import_module("redis.asyncio").from_url(url)
    theirs = await time_bursts(peer.get)
    await peer.connection_pool.disconnect()
    return [own, theirs]


def time_node(url: str, build: Path) -> list[list[float]]:
    packages = [subprocess.check_output([ROOT / "scripts/node_packages", ROOT / folder], text=True)
                for folder in ("bindings/node/peers", "tests/server/clients")]
    environment = {**os.environ, "ASHLAR_NODE_ADDON": str(build / "bindings/node/ashlar.node"),
                   "NODE_PATH": ":".join(output.splitlines()[-1] for output in packages)}
    return [json.loads(subprocess.check_output(
        ["node", "-e", NODE_SCRIPT, name, library, url, str(BURSTS), *KEYS], env=environment))
        for name, library in (("ashlar", str(ROOT / "bindings/node/lib")), ("peer", "ioredis"))]


def report(setup: Setup, build: Path) -> None:
    with (temporary_engine(setup, "ashlar", "process") as server,
          socket.create_server(("127.0.0.1", 0)) as listener):
        server.start()
        proxy = multiprocessing.get_context("fork").Process(
            target=lambda: asyncio.run(run_proxy(listener, server.port)), daemon=True)
        proxy.start()
        url = f"redis://127.0.0.1:{listener.getsockname()[1]}"
        rows = {"asyncio, redis-py": asyncio.run(time_python(url)),
                "Node, ioredis": time_node(url, build)}
        proxy.kill()
    print("200 concurrent gets over 20 ms, in ms (ratio: floor 3, target 1)\n")
    print("| interface, peer | burst | ashlar | peer | ratio |\n|---|---|--:|--:|--:|")
    for name, times in rows.items():
        for burst, part in ("first", slice(1)), ("later", slice(1, None)):
            own, peer = (1000 * statistics.median(each[part]) for each in times)
            print(f"| {name} | {burst} | {own:.0f} | {peer:.0f} | {own / peer:.2f} |")
    print(flush=True)
