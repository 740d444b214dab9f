"""Makes certificates for tests with the openssl program.

    authority = Authority(tmp_path / "ca")
    server = start_server(*authority.issue("server").flags())
    client = connect_with_tls(server.port, authority.context())
"""
import dataclasses
import datetime
import ipaddress
import pathlib
import ssl
import subprocess

from client import Client

CONFIGURATION = """
[ca]
default_ca = tests
[tests]
database = index.txt
new_certs_dir = .
rand_serial = yes
unique_subject = no
default_md = sha256
policy = policy
[policy]
commonName = supplied
"""
KEY_OPTIONS = {"ec": ["ec", "-pkeyopt", "ec_paramgen_curve:P-256"]}


def openssl(*arguments, cwd=None):
    result = subprocess.run(["openssl", *map(str, arguments)], cwd=cwd, text=True,
                            stdin=subprocess.DEVNULL, capture_output=True)
    assert result.returncode == 0, result.stderr
    return result.stdout


def date_in(days):
    date = datetime.datetime.now(datetime.timezone.utc) + datetime.timedelta(days=days)
    return date.strftime("%y%m%d%H%M%SZ")


def alternative_name(host):
    try:
        return f"IP:{ipaddress.ip_address(host)}"
    except ValueError:
        return f"DNS:{host}"


@dataclasses.dataclass(frozen=True)
class Certificate:
    """The paths of a certificate, its key and the root certificate above it."""
    cert: pathlib.Path
    key: pathlib.Path
    ca: pathlib.Path

    def flags(self):
        """For ashlar-server."""
        return ["--tls-cert-file", str(self.cert), "--tls-key-file", str(self.key),
                "--tls-ca-file", str(self.ca)]


class Authority:
    """A root CA in a folder of its own, or an intermediate one below `parent`.

    `cert` is its own certificate, and `root` the one that clients trust.
    """

    def __init__(self, folder, parent=None, valid_days=(-1, 30)):
        folder.mkdir(parents=True)
        (folder / "ca.cnf").write_text(CONFIGURATION)
        (folder / "index.txt").touch()
        self.folder = folder
        self.cert, self.key = folder / f"{folder.name}.crt", folder / f"{folder.name}.key"
        self.root = parent.root if parent else self.cert
        self._sign(parent or self, folder.name, "ec", valid_days,
                   "basicConstraints = critical, CA:true\nkeyUsage = keyCertSign\n")
        self.chain = self.cert.read_text() + parent.chain if parent else ""

    def issue(self, name, hosts=("localhost", "127.0.0.1"), valid_days=(-1, 30),
              usage="serverAuth, clientAuth", key_type="ec"):
        """`valid_days` count from now. `key_type` is "ec" or, for example, "rsa:2048"."""
        self._sign(self, name, key_type, valid_days, f"extendedKeyUsage = {usage}\n"
                   f"subjectAltName = {', '.join(map(alternative_name, hosts))}\n")
        cert = self.folder / f"{name}.crt"
        cert.write_text(cert.read_text() + self.chain)
        return Certificate(cert, self.folder / f"{name}.key", self.root)

    def context(self, certificate=None):
        """For a client that trusts this authority, and presents `certificate` if it is given."""
        context = ssl.create_default_context(cafile=self.root)
        if certificate:
            context.load_cert_chain(certificate.cert, certificate.key)
        return context

    def _sign(self, signer, name, key_type, valid_days, extensions):
        cert, key, request, extension_file = (
            self.folder / f"{name}.{suffix}" for suffix in ("crt", "key", "csr", "ext"))
        extension_file.write_text(extensions)
        openssl("req", "-new", "-newkey", *KEY_OPTIONS.get(key_type, [key_type]), "-nodes",
                "-subj", f"/CN={name}", "-keyout", key, "-out", request)
        openssl("ca", "-batch", "-notext", "-config", "ca.cnf", "-keyfile", signer.key,
                *(["-selfsign"] if cert == signer.cert else ["-cert", signer.cert]),
                "-startdate", date_in(valid_days[0]), "-enddate", date_in(valid_days[1]),
                "-extfile", extension_file, "-in", request, "-out", cert, cwd=signer.folder)


def connect_with_tls(port, context, timeout=60):
    """A Client on a TLS connection to a port on loopback."""
    client = Client(port, timeout=timeout)
    client.file.close()
    client.socket = context.wrap_socket(client.socket, server_hostname="127.0.0.1")
    client.file = client.socket.makefile("rb")
    return client
