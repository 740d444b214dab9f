"""The Celery application of the tests. ASHLAR_URL names its broker and result store."""
import os
import time

import celery

app = celery.Celery("celery_tasks", broker=os.environ["ASHLAR_URL"],
                    backend=os.environ["ASHLAR_URL"])
if os.environ["ASHLAR_URL"].startswith("sentinel:"):
    app.conf.broker_transport_options = {"master_name": "mymaster"}
    app.conf.result_backend_transport_options = {"master_name": "mymaster"}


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


@app.task(acks_late=True)
def record(number):
    time.sleep(0.02)
    app.backend.client.sadd("done", number)


def submit_numbers(first, end):
    for number in range(first, end):
        record.apply_async([number], ignore_result=True)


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
