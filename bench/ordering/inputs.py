"""The inputs of the five transactions, and the rules that do not depend on the store."""
import itertools
from collections.abc import Iterable, Iterator, Sequence
from typing import Any, NamedTuple, Protocol, TypeVar

from ordering.tables import (DISTRICTS, LOAD_DATE, RUN_NAME_CONSTANT, WAREHOUSES, Chance, Row,
                             Scale, last_name)

T = TypeVar("T")
CUSTOMER_CONSTANT, ITEM_CONSTANT = 259, 7911  # of NURand
DATES_PER_SEED = 10 ** 9
RECENT_ORDERS = 20  # that Stock-Level examines


class Line(NamedTuple):
    item: int
    supplier: int
    quantity: int


class NewOrder(NamedTuple):
    w: int
    d: int
    customer: int
    lines: list[Line]
    date: int


class Payment(NamedTuple):
    w: int
    d: int
    customer_w: int
    customer_d: int
    customer: int | str  # a number or a last name
    amount: int
    date: int


class OrderStatus(NamedTuple):
    w: int
    d: int
    customer: int | str


class Delivery(NamedTuple):
    w: int
    carrier: int
    date: int


class StockLevel(NamedTuple):
    w: int
    d: int
    threshold: int


Request = NewOrder | Payment | OrderStatus | Delivery | StockLevel
MIX = {"NewOrder": 45, "Payment": 43, "OrderStatus": 4, "Delivery": 4, "StockLevel": 4}


class Store(Protocol):
    """One client's connection to the tables."""
    attempts: int  # of all its transactions so far

    def run(self, request: Request) -> Any:
        """Repeats the transaction after conflicts. Every store gives the same answer: None for a
        New-Order that is rolled back, and otherwise what the terminal would display."""

    def load(self, scale: Scale) -> None:
        """Creates and fills the tables."""

    def read(self, columns: dict[str, list[str]]) -> dict[str, list[Row]]:
        """These columns of all rows of these tables, from one snapshot."""

    def close(self) -> None: ...


class UnusedItem(Exception):
    """Rolls a New-Order back."""


def requests(scale: Scale, terminal: int, seed: int) -> Iterator[Request]:
    """An endless stream, in which each hundred is a shuffled deck of the mix.

    `terminal` counts from 0 and chooses the home warehouse. Dates identify requests, so all streams
    that one database ever receives need different seeds.
    """
    chance, dates = Chance(seed), itertools.count(LOAD_DATE + 1 + seed * DATES_PER_SEED)
    w = WAREHOUSES[terminal % len(WAREHOUSES)]
    own_district = DISTRICTS[terminal // len(WAREHOUSES) % len(DISTRICTS)]
    others = [other for other in WAREHOUSES if other != w]
    items, customers, last_names = scale.items, scale.customers, scale.last_names

    def district() -> int:
        return chance.between(1, len(DISTRICTS))

    def customer_number() -> int:
        return chance.nurand(1023, CUSTOMER_CONSTANT, 1, customers)

    def customer() -> int | str:
        if chance.percent(60):
            return last_name(chance.nurand(255, RUN_NAME_CONSTANT, 0, last_names - 1))
        return customer_number()

    def lines() -> list[Line]:
        # Sorted, so that a store with row locks has no deadlocks.
        chosen = sorted(Line(chance.nurand(8191, ITEM_CONSTANT, 1, items),
                             chance.choice(others) if chance.percent(1) else w,
                             chance.between(1, 10)) for _ in range(chance.between(5, 15)))
        if chance.percent(1):
            chosen[-1] = chosen[-1]._replace(item=items + 1)
        return chosen

    deck = [kind for kind, count in MIX.items() for _ in range(count)]
    while True:
        chance.shuffle(deck)
        for kind in deck:
            if kind == "NewOrder":
                yield NewOrder(w, district(), customer_number(), lines(), next(dates))
            elif kind == "Payment":
                d = district()
                home = (chance.choice(others), district()) if chance.percent(15) else (w, d)
                yield Payment(w, d, *home, customer(), chance.between(1_00, 5_000_00), next(dates))
            elif kind == "OrderStatus":
                yield OrderStatus(w, district(), customer())
            elif kind == "Delivery":
                yield Delivery(w, chance.between(1, 10), next(dates))
            else:
                yield StockLevel(w, own_district, chance.between(10, 20))


def middle(namesakes: Sequence[T]) -> T:
    return namesakes[(len(namesakes) - 1) // 2]


def is_all_local(order: NewOrder) -> int:
    return int(all(line.supplier == order.w for line in order.lines))


def quantity_left(in_stock: int, ordered: int) -> int:
    return in_stock - ordered + (0 if in_stock >= ordered + 10 else 91)


def brand(item_data: str, stock_data: str) -> str:
    return "B" if "ORIGINAL" in item_data and "ORIGINAL" in stock_data else "G"


def order_total(amounts: Iterable[int], discount: int, taxes: int) -> int:
    return sum(amounts) * (10_000 - discount) * (10_000 + taxes) // 10_000 ** 2


def bad_credit_data(payment: Payment, customer: int, data: str) -> str:
    return (f"{customer} {payment.customer_d} {payment.customer_w} {payment.d} {payment.w} "
            f"{payment.amount} {data}")[:500]
