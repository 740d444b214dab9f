"""A scan beside a writer that keeps ahead of it."""


def check_scan_overtakes_a_queue(client, *options, step=20):
    """After each page, `step` higher keys replace the oldest of 200."""
    def jobs(first, count):
        return [f"job:{number:06}" for number in range(first, first + count)]

    def add(keys):
        assert client("MSET", *(word for key in keys for word in (key, 1))) == "OK"

    add([*jobs(0, 200), "job", "job:last"])
    cursor, seen = 0, []
    for oldest in range(0, 100 * step, step):
        cursor, keys = client("SCAN", cursor, *options)
        seen += keys
        if cursor == b"0":
            break
        add(jobs(oldest + 200, step))
        assert client("DEL", *jobs(oldest, step)) == step
    assert cursor == b"0"
    assert len(seen) == len(set(seen)) and {b"job", b"job:last"} <= set(seen)
