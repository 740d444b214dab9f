"""Jobs for the RQ workers of the tests."""
import rq


def record(number):
    rq.get_current_job().connection.sadd("done", number)


def fail_twice():
    attempt = rq.get_current_job().connection.incr("attempts")
    if attempt <= 2:
        raise RuntimeError(f"attempt {attempt} fails")
    return attempt
