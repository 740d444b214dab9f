"""Worker threads. A call through ThreadPoolExecutor would cost half as much again."""
from __future__ import annotations

import atexit
import queue
import threading
from collections.abc import Callable

# It raises no exception, and may return what to call once it no longer counts as pending.
Job = Callable[[], Callable[[], object] | None]

# Every running thread, with its queue. None in a queue ends its threads.
QUEUES: dict[threading.Thread, queue.SimpleQueue[Job | None]] = {}


def work(jobs: queue.SimpleQueue[Job | None], idle: list[None]) -> None:
    while (job := jobs.get()) is not None:
        then = job()
        idle.append(None)
        if then is not None:
            then()
        del job, then  # they may keep a database open
    jobs.put(None)
    del QUEUES[threading.current_thread()]


@atexit.register
def finish_jobs() -> None:
    Threads.has_exited = True
    for thread, jobs in QUEUES.copy().items():
        jobs.put(None)
        thread.join()


class Threads:
    """They start on demand, and end after the last job once this object is dropped."""

    has_exited = False

    def __init__(self, limit: int) -> None:
        self._jobs: queue.SimpleQueue[Job | None] = queue.SimpleQueue()
        self._idle: list[None] = []  # a counter that needs no lock
        self._unstarted = limit

    def __del__(self) -> None:
        self._jobs.put(None)

    def submit(self, job: Job) -> None:
        if self.has_exited:
            raise RuntimeError("cannot start a call after the interpreter's shutdown")
        try:
            self._idle.pop()
        except IndexError:
            if self._unstarted > 0:
                thread = threading.Thread(target=work, args=(self._jobs, self._idle), name="ashlar",
                                          daemon=True)
                thread.start()
                QUEUES[thread] = self._jobs
                self._unstarted -= 1
        self._jobs.put(job)
