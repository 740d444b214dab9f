"""Small file systems that tests can fill."""
import os
import shutil
import subprocess

import pytest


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
