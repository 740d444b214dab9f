"""A URL or an address that is given as one of the server's folders."""
import pytest

from servers import run_to_exit


def check_config(folder, *flags):
    return run_to_exit("--check-config", *flags, cwd=folder)


@pytest.mark.parametrize("flags", [["--dir"], ["--dir", "db", "--backup-dir"]])
def test_a_url_is_refused(tmp_path, flags):
    result = check_config(tmp_path, *flags, "redis://127.0.0.1:6479")
    assert result.returncode != 0 and "is a URL" in result.stderr


@pytest.mark.parametrize("name", [":memory:", "127.0.0.1:6479"])
def test_an_address_is_refused(tmp_path, name):
    result = check_config(tmp_path, "--dir", name)
    assert result.returncode != 0 and "start the path with './'" in result.stderr
    assert check_config(tmp_path, "--dir", f"./{name}").returncode == 0
