"""A TCP proxy on loopback that cuts, damages or holds up a replication link."""
import contextlib
import socket
import threading

from client import encode


class Proxy:
    """Passes connections from `port` on to the port `target`, while `is_open`."""

    def __init__(self, target):
        self.target = target
        self.is_open = True
        # If set, gets the words of each command of a handshake and returns those to pass on.
        self.edit = None
        self.has_struck = threading.Event()
        self._released = threading.Event()
        self._faults = {}
        self._sockets = set()
        self._lock = threading.Lock()
        self._listener = socket.create_server(("127.0.0.1", 0))
        self.port = self._listener.getsockname()[1]
        threading.Thread(target=self._accept, daemon=True).start()

    def strike(self, fault, after, to_primary=False):
        """Once, after so many more bytes: "cut", "flip" a bit, "drop" a byte, or "hold"."""
        self.has_struck.clear()
        self._released.clear()
        with self._lock:
            self._faults[to_primary] = (fault, after)

    def release(self):
        self._released.set()

    def cut(self):
        with self._lock:
            shut_down(*self._sockets)

    def disconnect(self):
        self.is_open = False
        self.cut()

    def close(self):
        self.disconnect()
        self.release()
        shut_down(self._listener)
        self._listener.close()

    def _accept(self):
        with contextlib.suppress(OSError):
            while True:
                near = self._listener.accept()[0]
                threading.Thread(target=self._serve, args=[near], daemon=True).start()

    def _serve(self, near):
        with contextlib.suppress(OSError), near:
            if not self.is_open:
                return
            with socket.create_connection(("127.0.0.1", self.target)) as far:
                with self._lock:
                    if not self.is_open:
                        return
                    self._sockets |= {near, far}
                back = threading.Thread(target=self._pump, args=[far, near, False], daemon=True)
                back.start()
                self._pump(near, far, True)
                back.join()
                with self._lock:
                    self._sockets -= {near, far}

    def _pump(self, source, sink, to_primary):
        with contextlib.suppress(OSError):
            sink.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            while data := source.recv(1 << 16):
                if to_primary and self.edit and data.startswith(b"*"):
                    data = encode(*self.edit(data.split(b"\r\n")[2::2]))
                fault, at = self._due_fault(len(data), to_primary)
                sink.sendall(data[:at])
                if fault is None:
                    continue
                self.has_struck.set()
                if fault == "cut":
                    break
                if fault == "hold":
                    self._released.wait()
                byte = {"flip": [data[at] ^ 4], "drop": [], "hold": [data[at]]}[fault]
                sink.sendall(bytes(byte) + data[at + 1:])
        shut_down(source, sink)

    def _due_fault(self, size, to_primary):
        with self._lock:
            fault, after = self._faults.pop(to_primary, (None, size))
            if fault is None or after < size:
                return fault, after
            self._faults[to_primary] = (fault, after - size)
            return None, size


def shut_down(*sockets):
    for each in sockets:
        with contextlib.suppress(OSError):
            each.shutdown(socket.SHUT_RDWR)
