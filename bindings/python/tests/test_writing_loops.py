"""Loops that write while they read give the same rows on every target."""
import asyncio
import itertools

import pytest

import ashlar

ROWS = 1500  # more than a server's first page
KEYS = [f"d:{number:04}" for number in range(ROWS)]


@pytest.fixture
def prices(db):
    db.update({key: {"price": price} for price, key in enumerate(KEYS)})
    db.create_index("by_price", "d:", "price")
    return db


def double(store, rows):
    """Returns the keys. A repeated row cannot make it run for ever."""
    keys = []
    for key, document in itertools.islice(rows, 2 * ROWS):
        store[key] = {"price": 2 * document["price"]}
        keys.append(key)
    return keys


@pytest.mark.parametrize("plan", ["scan", "index by_price"])
def test_a_row_that_moves_ahead_is_not_repeated(prices, plan):
    for skip, limit in (0, None), (1, 1100), (0, 20_000):
        with prices.transaction() as tx:
            rows = tx.find("d:", {}, sort="price", plan=plan, skip=skip, limit=limit)
            assert double(tx, rows) == KEYS[skip:][:limit]
            tx.rollback()
    rows = prices.find("d:", {}, sort="price", plan=plan)
    assert double(prices, itertools.islice(rows, 600, 620)) == KEYS[600:620]
    assert list(dict(rows)) == KEYS[620:]


def test_ranges_groups_and_unsorted_queries_repeat_nothing(prices):
    with prices.transaction() as tx:
        assert double(tx, tx.find("d:", "price >= 0", plan="index by_price")) == KEYS
        assert double(tx, tx.items("d:")) == KEYS
        groups = tx.group("d:", by="price")
        assert double(tx, ((KEYS[each["price"] // 4], each) for each in groups)) == KEYS


@pytest.mark.parametrize("options", [{"plan": "scan"}, {"plan": "index by_price", "sort": "price"}])
def test_a_document_is_read_when_the_loop_reaches_it(prices, options):
    with prices.transaction() as tx:
        rows = tx.find("d:", {"sold": {"$exists": False}}, without="price", **options)
        assert len(list(itertools.islice(rows, 200))) == 200
        tx.delete(KEYS[200])
        tx.patch(KEYS[201], {"sold": True})
        tx.patch(KEYS[202], {"note": 1})
        assert next(rows) == (KEYS[202], {"note": 1})
        tx.delete_where("d:", "price = 203")
        assert next(rows) == (KEYS[204], {})


def test_a_scan_shows_new_documents_and_keeps_its_limit(prices):
    with prices.transaction() as tx:
        rows = tx.find("d:", {}, limit=4)
        next(rows)
        tx.delete_range(KEYS[1], KEYS[3])
        tx[KEYS[3] + "new"] = {}
        assert list(dict(rows)) == [KEYS[3], KEYS[3] + "new", KEYS[4]]
        assert next(tx.find("d:", {}, after=rows.resume_token()))[0] == KEYS[5]


def test_a_sort_of_many_pages_sees_no_later_write(db):
    text = "x" * 100_000
    for price, key in enumerate(KEYS[:200]):
        db[key] = {"price": price, "text": text}
    with db.transaction() as tx:
        rows = tx.find("d:", {}, sort="-price")
        tx.clear()
        assert [key for key, document in rows if document["text"] == text] == KEYS[199::-1]


def test_asyncio_repeats_no_row(prices):
    async def body(tx):
        async for key, document in tx.find("d:", {}, sort="price"):
            await tx.set(key, {"price": 2 * document["price"]})

    asyncio.run(ashlar.aio.Database(prices).transact(body))
    assert [each["price"] for each in prices.values()] == list(range(0, 2 * ROWS, 2))


def test_a_scan_finds_what_an_update_or_a_rollback_makes_match(db):
    db.update({f"d:{number}": {"n": number} for number in range(5)})
    with db.transaction() as tx:
        rows = tx.find("d:", {"n": 0}, limit=3)
        assert next(rows)[0] == "d:0"
        tx.update_where("d:", {}, {"$set": {"n": 0}})
        assert list(dict(rows)) == ["d:1", "d:2"]
        tx.savepoint("whole")
        del tx["d:3"]
        rows = tx.find("d:", {"n": 0}, skip=1)
        assert next(rows)[0] == "d:1"
        tx.rollback_to("whole")
        assert list(dict(rows)) == ["d:2", "d:3", "d:4"]
