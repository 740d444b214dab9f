"""An HTTP client for a server's admin port, and fixtures that start a server with one.

    from admin_port import admin, start_admin  # noqa: F401

    def test_something(admin):
        admin.server.connect()("SET", "k", "v")
        assert admin("GET", "k") == "v"
        assert admin.get("/healthz").status == 200
"""
import contextlib
import dataclasses
import http.client
import json

import pytest

import elections
from servers import free_port, wait_until


@dataclasses.dataclass
class Response:
    status: int
    headers: http.client.HTTPMessage
    body: bytes

    @classmethod
    def of(cls, response):
        return cls(response.status, response.headers, response.read())

    @property
    def text(self):
        return self.body.decode()

    def json(self):
        return json.loads(self.body)


class AdminPort:
    """Each request has a connection of its own. `context` is an ssl.SSLContext, for HTTPS."""

    def __init__(self, port, context=None, server=None):
        self.port = port
        self.context = context
        self.server = server
        self.token = None

    @property
    def url(self):
        return f"{'https' if self.context else 'http'}://127.0.0.1:{self.port}"

    def wait(self):
        """The admin port serves its API a moment after the clients' port opens."""
        def has_started():
            with contextlib.suppress(ConnectionRefusedError):
                return "is starting" not in self.get("/readyz").text
        wait_until(has_started)
        return self

    def connect(self):
        if self.context:
            return http.client.HTTPSConnection("127.0.0.1", self.port, timeout=60,
                                               context=self.context)
        return http.client.HTTPConnection("127.0.0.1", self.port, timeout=60)

    def request(self, method, path, body=None, headers=None):
        session = {"Authorization": f"Bearer {self.token}"} if self.token else {}
        connection = self.connect()
        try:
            connection.request(method, path, body, session | (headers or {}))
            return Response.of(connection.getresponse())
        finally:
            connection.close()

    def get(self, path, headers=None):
        return self.request("GET", path, headers=headers)

    def post(self, path, content, headers=None):
        """`content` is sent as JSON, unless it is bytes."""
        body = content if isinstance(content, bytes) else json.dumps(content).encode()
        return self.request("POST", path, body,
                            {"Content-Type": "application/json"} | (headers or {}))

    def log_in(self, user, password):
        """Later requests use the session, if there is one."""
        response = self.post("/api/login", {"user": user, "password": password})
        self.token = response.json().get("token")
        return response

    def pipeline(self, *commands):
        response = self.post("/api/commands", {"commands": commands})
        assert response.status == 200, response.text
        replies = response.json()["replies"]
        for reply in replies:
            if isinstance(reply, dict):
                elections.notice(str(reply.get("error")))
        return replies

    def __call__(self, *arguments):
        return self.pipeline(arguments)[0]


@pytest.fixture
def start_admin(start_server):
    """start_admin(FLAG…, context=None) gives the AdminPort of a running server, its `server`."""
    def start(*flags, context=None, **popen_options):
        port = free_port()
        server = start_server("--admin-port", port, *flags, **popen_options)
        return AdminPort(port, context, server).wait()
    return start


@pytest.fixture
def admin(start_admin):
    return start_admin()


def add_admin_ports(cluster, context=None):
    """Before Cluster.start(). Returns an AdminPort for each node."""
    ports = [AdminPort(free_port(), context, node) for node in cluster.nodes]
    for port in ports:
        port.server.flags += ["--admin-port", str(port.port)]
    return ports
