"""A job for the RQ worker of test_applications.py."""
import rq


def fail_twice():
    attempt = rq.get_current_job().connection.incr("attempts")
    if attempt <= 2:
        raise RuntimeError(f"attempt {attempt} fails")
    return attempt
