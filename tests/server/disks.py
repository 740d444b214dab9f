"""Small file systems that tests can fill, freeze, and cut the power of."""
import contextlib
import fcntl
import os
import shutil
import struct
import subprocess

import pytest

EXT4_IOC_SHUTDOWN, EXT4_GOING_FLAGS_NOLOGFLUSH = 0x8004587D, 2


def mount_ext4(folder, mebibytes, cleanup):
    """Returns the root of a new file system in `folder`. The ExitStack `cleanup` removes it."""
    image, root = folder / "image", folder / "disk"
    root.mkdir()
    image.touch()
    cleanup.callback(image.unlink)
    os.truncate(image, mebibytes << 20)
    for command in ["mkfs.ext4", "-q", "-F", image], ["mount", "-o", "loop", image, root]:
        if not shutil.which(command[0]) or subprocess.run(command).returncode != 0:
            pytest.skip("needs mkfs.ext4 and the right to mount a loop device")
    cleanup.callback(subprocess.run, ["umount", "--lazy", root], check=True)
    return root


@contextlib.contextmanager
def frozen(root):
    """Every write to a file system of mount_ext4() hangs meanwhile."""
    assert root.is_mount()
    subprocess.run(["fsfreeze", "--freeze", root], check=True)
    try:
        yield
    finally:
        subprocess.run(["fsfreeze", "--unfreeze", root], check=True)


def lose_unsynced_writes(root):
    """Remounts a file system of mount_ext4() as after a power cut. No process may be using it."""
    assert root.is_mount()
    descriptor = os.open(root, os.O_RDONLY)
    fcntl.ioctl(descriptor, EXT4_IOC_SHUTDOWN, struct.pack("I", EXT4_GOING_FLAGS_NOLOGFLUSH))
    os.close(descriptor)
    subprocess.run(["umount", root], check=True)
    subprocess.run(["mount", "-o", "loop", root.with_name("image"), root], check=True)
