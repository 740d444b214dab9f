"""The Celery application of test_applications.py. ASHLAR_URL names its broker and result store."""
import os

import celery

app = celery.Celery("celery_tasks", broker=os.environ["ASHLAR_URL"],
                    backend=os.environ["ASHLAR_URL"])


@app.task
def add(a, b):
    return a + b


@app.task
def total(numbers):
    return sum(numbers)


@app.task(bind=True)
def fail_twice(task):
    if task.request.retries < 2:
        raise task.retry(countdown=0.1)
    return task.request.retries + 1


def submit():
    """Has a worker run the tasks, and checks their results."""
    assert add.delay(2, 3).get() == 5
    assert add.apply_async((1, 1), countdown=1, priority=6).get() == 2
    assert celery.chain(add.s(1, 2), add.s(10))().get() == 13
    assert celery.chord(add.s(n, n) for n in range(20))(total.s()).get() == 380
    assert fail_twice.delay().get() == 3
    assert isinstance(add.delay(1, "a").get(propagate=False), TypeError)
    answers = app.control.ping(timeout=60, limit=1)
    assert [list(answer.values()) for answer in answers] == [[{"ok": "pong"}]]
    print("passed")
