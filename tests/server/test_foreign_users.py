"""Users files that Redis and Valkey have written."""
import shutil

import pytest

from servers import Redis

USERS = {
    "app": "on >secret ~app:* %R~price:* &app:* +@all -@dangerous -del",
    "reader": "on >secret %R~* +@read +select|1 -keys",
    "two": "on nopass ~app:* +get (%W~price:* +set) (&news +publish)",
    "former": "off"}
REQUESTS = ["GET app:1", "GET price:1", "GET other", "SET app:1 v", "SET price:1 v", "DEL app:1",
            "KEYS *", "SELECT 1", "SELECT 2", "FLUSHALL", "PUBLISH news m", "PUBLISH app:1 m"]
# As Valkey 9.1 writes it.
DEFAULT = "user default on nopass sanitize-payload ~* &* alldbs +@all\n"


class Source(Redis):
    def __init__(self, folder, program):
        super().__init__(folder)
        self.program = program
        self.users_file = folder / "users.acl"
        self.users_file.touch()

    def command(self):
        return [self.program, *super().command()[1:], "--aclfile", self.users_file]


def verdicts(client):
    return {(user, request): client("ACL", "DRYRUN", user, *request.split()) == "OK"
            for user in USERS for request in REQUESTS}


@pytest.mark.parametrize("program", [
    "redis-server", pytest.param("valkey-server", marks=pytest.mark.long)])
def test_a_saved_file_gives_the_same_rights(start_server, tmp_path, request, program):
    if not shutil.which(program):
        pytest.skip(f"needs {program}")
    source = Source(tmp_path / "source", program).start()
    request.addfinalizer(source.kill)
    real = source.connect()
    for user, rules in USERS.items():
        assert real("ACL", "SETUSER", user, *rules.split()) == "OK"
    for name in real("COMMAND", "LIST") + [b"@" + each for each in real("ACL", "CAT")]:
        assert real("ACL", "SETUSER", b"with-" + name, b"+" + name) == "OK"
        assert real("ACL", "SETUSER", b"without-" + name, "+@all", b"-" + name) == "OK"
    assert real("ACL", "SAVE") == "OK"
    client = start_server("--users-file", source.users_file).connect()
    assert verdicts(client) == verdicts(real)
    assert client.pipeline([["ACL", "SAVE"], ["ACL", "LOAD"]]) == ["OK", "OK"]
    assert verdicts(client) == verdicts(real)
    assert client("AUTH", "app", "secret") == "OK"


def test_newer_rules_load_unless_they_cannot_be_enforced(start_server, tmp_path):
    path = tmp_path / "users.acl"
    newer = "+vadd +commandlog|get +client|capa +ft.search +@array -@bloom"
    path.write_text(f"{DEFAULT}user a on ~* alldbs -@all {newer} (~a alldbs -@all +get)\n")
    client = start_server("--users-file", path).connect()
    users = client("ACL", "LIST")
    assert newer.encode() in users[0]
    assert [client("ACL", "DRYRUN", "a", "GET", key) == "OK" for key in "ab"] == [True, False]
    for command in ["VADD", "k"], ["COMMANDLOG", "GET"]:
        assert client(*command).startswith("ERR unknown command")
    for rule in "db=0,1", "resetdbs", "alldbs (resetchannels db=2 -@all +set)":
        path.write_text(f"{DEFAULT}user a on ~* {rule} +@all\n")
        error = client("ACL", "LOAD")
        assert f"{path}:2: " in error and "some databases" in error
    assert client("ACL", "LIST") == users
