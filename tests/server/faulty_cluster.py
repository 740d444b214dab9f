"""A cluster whose nodes reach each other through proxies, which cut links and disturb messages."""
import asyncio
import contextlib
import itertools
import random
import signal
import struct
import threading
import weakref

from client import Error
from cluster import Cluster, text_of
from servers import wait_until

# See src/replication/channel.h and src/cluster/link/peer_handshake.h.
HEADER_BYTES = 13
RAFT_MESSAGE, REPORT = 14, 15
FOR_RAFT, FOR_CALLS = 2, 5


def crc_of_byte(crc):
    for _ in range(8):
        crc = crc >> 1 ^ (0x82F63B78 if crc & 1 else 0)
    return crc


CRC_TABLE = [crc_of_byte(byte) for byte in range(256)]


def crc32c(data, before=0):
    crc = before ^ 0xFFFFFFFF
    for byte in data:
        crc = crc >> 8 ^ CRC_TABLE[(crc ^ byte) & 0xFF]
    return crc ^ 0xFFFFFFFF


def numbered(message, count):
    """The message with the header checksum that it needs after `count` others."""
    mixed = (0x9E3779B97F4A7C15 ^ count + 0x632BE59BD9B4E019) % 2**64
    mixed = (mixed ^ mixed >> 32) * 0xD6E8FEB86659FD93 % 2**64
    checksum = crc32c(message[:9], (mixed ^ mixed >> 32) % 2**32)
    return message[:9] + struct.pack("<I", checksum) + message[HEADER_BYTES:]


def parse_hello(message):
    """Returns the connection's purpose, and the caller's address, which may be empty."""
    data = iter(message[HEADER_BYTES:])

    def number():
        byte = next(data)
        return byte if byte < 128 else byte - 128 + (number() << 7)

    def text():
        return bytes(itertools.islice(data, number()))

    _, _, purpose, _, _, _, address = [read() for read in (text, text, *[number] * 4, text)]
    return purpose, address.decode()


async def read_message(reader):
    header = await reader.readexactly(HEADER_BYTES)
    return header + await reader.readexactly(struct.unpack_from("<I", header, 1)[0])


class Flow:
    """Both directions of a connection."""
    is_dropped = False


class Network:
    """`cuts` holds pairs of addresses: nothing that the first sends reaches the second. While
    `is_unruly`, Raft messages and reports are lost, repeated, delayed, and so reordered.
    Everything takes `delay` seconds each way. The `muted` pairs lose only Raft messages."""

    def __init__(self):
        self.cuts = self.muted = frozenset()
        self.is_unruly = False
        self.delay = 0
        self.random = random.Random(1)
        self.servers = []
        self.tasks = set()
        self.calls = weakref.WeakSet()
        self.dropping_text = None
        self.trigger = None
        self.loop = asyncio.new_event_loop()
        self.thread = threading.Thread(target=self.loop.run_forever, daemon=True)
        self.thread.start()

    def add_proxy(self, port):
        """Returns the address of a proxy for that port on loopback."""
        starting = asyncio.start_server(lambda *streams: self._serve(*streams, port),
                                        "127.0.0.1", 0)
        self.servers.append(asyncio.run_coroutine_threadsafe(starting, self.loop).result())
        return f"127.0.0.1:{self.servers[-1].sockets[0].getsockname()[1]}"

    def drop_calls(self, after=None):
        """The connections that carry commands stay open, but pass nothing on: all present ones, or
        the next one that carries the bytes `after`, from the packet after them."""
        async def drop():
            self.dropping_text = after
            for flow in [] if after else self.calls:
                flow.is_dropped = True
        asyncio.run_coroutine_threadsafe(drop(), self.loop).result()

    def mute_after(self, text, links, seen_on=None):
        """Mutes the links once a Raft message with `text` has passed one of `seen_on`, or any."""
        self.trigger = text, links, seen_on

    def _check_trigger(self, message, link):
        text, links, seen_on = self.trigger
        if text in message and (seen_on is None or link in seen_on):
            self.muted, self.trigger = links, None

    def close(self):
        async def end():
            for server in self.servers:
                server.close()
            others = asyncio.all_tasks() - {asyncio.current_task()}
            if others:
                await asyncio.wait(others, timeout=5)
        asyncio.run_coroutine_threadsafe(end(), self.loop).result()
        self.loop.call_soon_threadsafe(self.loop.stop)
        self.thread.join()
        self.loop.close()

    async def _serve(self, caller_in, caller_out, port):
        self.tasks.add(asyncio.current_task())  # the loop keeps only weak references
        with contextlib.suppress(OSError, EOFError), contextlib.closing(caller_out):
            hello = await read_message(caller_in)
            purpose, caller = parse_hello(hello)
            link = caller, f"127.0.0.1:{caller_out.get_extra_info('sockname')[1]}"
            if link not in self.cuts:
                callee_in, callee_out = await asyncio.open_connection("127.0.0.1", port)
                callee_out.write(hello)
                flow = Flow()
                if purpose == FOR_CALLS:
                    self.calls.add(flow)
                forward = (self._disturb(caller_in, callee_out, link) if purpose == FOR_RAFT
                           else self._copy(caller_in, callee_out, link, flow))
                await asyncio.gather(forward, self._copy(callee_in, caller_out, None, flow))
        self.tasks.discard(asyncio.current_task())

    async def _copy(self, reader, writer, link, flow):
        with contextlib.suppress(OSError), contextlib.closing(writer):
            while (data := await reader.read(1 << 16)) and link not in self.cuts:
                if flow.is_dropped:
                    continue
                if self.dropping_text and self.dropping_text in data:
                    flow.is_dropped, self.dropping_text = True, None
                self._write(writer, data)
                await writer.drain()
            await asyncio.sleep(self.delay)

    def _write(self, writer, data):
        if self.delay:
            self.loop.call_later(self.delay, lambda: writer.is_closing() or writer.write(data))
        else:
            writer.write(data)

    async def _disturb(self, reader, writer, link):
        counts = itertools.count(1)

        def deliver(message):
            if link in self.muted and message[0] == RAFT_MESSAGE:
                return
            if link not in self.cuts and not writer.is_closing():
                self._write(writer, numbered(message, next(counts)))
                if self.trigger:
                    self._check_trigger(message, link)

        with contextlib.suppress(OSError, EOFError), contextlib.closing(writer):
            while True:
                message = await read_message(reader)
                if not self.is_unruly or message[0] not in (RAFT_MESSAGE, REPORT):
                    deliver(message)
                    continue
                for _ in range(self.random.choice([0, 1, 1, 1, 1, 1, 2, 3])):
                    longest = self.random.choice([0, 0, 0, 0.02, 0.02, 0.3, 2])
                    self.loop.call_later(self.random.uniform(0, longest), deliver, message)


class FaultyCluster(Cluster):
    """As a context manager, it starts and stops."""

    def __init__(self, *arguments, **options):
        self.network = Network()
        self.addresses = {}  # of the proxies, by those of the cluster ports
        self.leaving = []
        super().__init__(*arguments, **options)

    def _proxy(self, address):
        if address not in self.addresses:
            self.addresses[address] = self.network.add_proxy(int(address.rsplit(":", 1)[1]))
        return self.addresses[address]

    def _configure(self, node, mode, addresses, *flags):
        if mode == "--cluster-join":
            flags = (*flags, "--cluster-advertise", self._proxy(node.cluster_address))
        super()._configure(node, mode, ",".join(map(self._proxy, addresses.split(","))), *flags)

    def __enter__(self):
        with contextlib.ExitStack() as stack:
            stack.callback(self.close)
            self.start()
            stack.pop_all()
        return self

    def __exit__(self, *_):
        self.close()

    def close(self):
        for node in self.running():
            node.kill()
        self.network.close()
        self.expect_no_sanitizer_report()

    def address_of(self, node):
        return self.addresses[node.cluster_address]

    def members(self):
        return [node for node in self.nodes if node not in self.leaving]

    def others(self, node):
        return [other for other in self.members() if other is not node]

    def links(self, senders, receivers):
        return set(itertools.product(map(self.address_of, senders),
                                     map(self.address_of, receivers)))

    def cut(self, senders, receivers):
        self.network.cuts |= self.links(senders, receivers)

    def isolate(self, *nodes):
        rest = [node for node in self.nodes if node not in nodes]
        self.cut(nodes, rest)
        self.cut(rest, nodes)

    def heal(self):
        self.network.cuts = self.network.muted = frozenset()
        self.network.is_unruly = False

    @contextlib.contextmanager
    def paused(self, node):
        node.process.send_signal(signal.SIGSTOP)
        try:
            yield
        finally:
            node.process.send_signal(signal.SIGCONT)

    def restart(self, node):
        try:
            node.start()
        except AssertionError:
            if node not in self.leaving or node.process.poll() != 0:
                raise

    def command(self, *arguments):
        """Repeats a command that may run twice until a member has answered it."""
        def attempt():
            reply = random.choice([node for node in self.members() if node.is_running]).call(
                *arguments)
            is_open = isinstance(reply, Error) and reply.split()[0] in (
                "TRYAGAIN", "CLUSTERDOWN", "UNCERTAIN")
            return [] if is_open else [reply]
        return wait_until(attempt, 120)[0]

    def remove(self, node):
        self.leaving.append(node)
        reply = self.command("ASH.CLUSTER", "REMOVE", self.address_of(node), "FORCE")
        assert reply == "OK" or "there is no node" in reply, reply

    def settle(self, seconds=120):
        try:
            wait_until(lambda: not any(node.is_running for node in self.leaving), seconds)
        except AssertionError as error:
            raise AssertionError(self.status()) from error
        super().settle(seconds)

    def shard_table(self):
        """The rows of ASH.CLUSTER STATUS by shard: slots, leader, voters and so on."""
        node = next(each for each in self.members() if each.is_running)
        table = text_of(node.call("ASH.CLUSTER", "STATUS")).split("\n\n")[1]
        names, *rows = [line.split() for line in table.splitlines()]
        return {int(row[0]): dict(zip(names, row)) for row in rows if row[0] != "meta"}

    def check_replicas(self):
        """Once writes have ended, each shard's replicas must become equal, and be sound."""
        for node in self.nodes:
            assert node.is_running or node in self.leaving, node.log.read_text()[-3000:]
        for shard in self.shard_table():
            digests = []

            def have_one_sequence():
                digests[:] = self._ask_replicas(shard, "ASH.DIGEST")
                return len({digest[b"sequence"] for digest in digests}) == 1
            try:
                wait_until(have_one_sequence, 60)
            finally:
                assert all(digest == digests[0] for digest in digests), (shard, digests)
            assert len(digests) == min(3, len(self.members()))
            for report in self._ask_replicas(shard, "ASH.VERIFY"):
                assert report[b"problems"] == []

    def _ask_replicas(self, shard, command):
        def ask(node):
            with contextlib.closing(node.connect(3)) as client:
                return client.pipeline([["READONLY"], ["ASH.SHARD", shard], [command]])[-1]

        def ask_all():
            voters = self.shard_table()[shard]["voters"].split(",")
            replies = [ask(node) for node in self.members() if str(number_of(node)) in voters]
            return not any(isinstance(reply, Error) for reply in replies) and replies
        return [dict(reply[1]) for reply in wait_until(ask_all, 60)]


def number_of(node):
    """The node's id in the cluster."""
    return int(node.cluster_info()["cluster_my_epoch"])
