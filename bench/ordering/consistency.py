"""The twelve consistency conditions of clause 3.3.2, and what the clients were promised."""
import dataclasses
from collections import Counter, defaultdict
from collections.abc import Iterator
from typing import Any

from ordering.inputs import Delivery, NewOrder, Payment, Request, Store
from ordering.tables import DISTRICTS, LOAD_DATE, WAREHOUSES, Row, Scale

COLUMNS = {name: columns.split() for name, columns in {
    "warehouse": "w_id w_ytd",
    "district": "d_w_id d_id d_ytd d_next_o_id",
    "customer": "c_w_id c_d_id c_id c_balance c_ytd_payment c_payment_cnt c_delivery_cnt",
    "history": "h_date h_w_id h_d_id h_c_w_id h_c_d_id h_c_id h_amount",
    "orders": "o_entry_d o_w_id o_d_id o_id o_c_id o_ol_cnt o_carrier_id",
    "new_order": "no_w_id no_d_id no_o_id",
    "order_line": "ol_w_id ol_d_id ol_o_id ol_delivery_d ol_amount ol_supply_w_id ol_i_id "
                  "ol_quantity",
    "stock": "s_w_id s_i_id s_ytd s_order_cnt",
}.items()}

Tables = dict[str, list[Row]]
Problem = tuple[str, object]  # what is violated, and where


@dataclasses.dataclass
class Ledger:
    """What clients have been told. Orders and payments are listed by their dates."""
    orders: dict[int, Row] = dataclasses.field(default_factory=dict)
    payments: dict[int, Row] = dataclasses.field(default_factory=dict)
    deliveries: list[Row] = dataclasses.field(default_factory=list)
    uncertain: set[int] = dataclasses.field(default_factory=set)

    def acknowledge(self, request: Request, answer: Any) -> None:
        if isinstance(request, NewOrder) and answer is not None:
            self.orders[request.date] = (request.w, request.d, answer[0], request.customer,
                                         len(request.lines))
        elif isinstance(request, Payment):
            self.payments[request.date] = (request.w, request.d, request.customer_w,
                                           request.customer_d, answer[0], request.amount)
        elif isinstance(request, Delivery):
            self.deliveries += [(request.w, d, o, request.carrier) for d, o, _ in answer]

    def doubt(self, request: Request) -> None:
        """The request may or may not have committed."""
        if isinstance(request, (NewOrder, Payment)):
            self.uncertain.add(request.date)

    def add(self, other: "Ledger") -> None:
        self.orders |= other.orders
        self.payments |= other.payments
        self.deliveries += other.deliveries
        self.uncertain |= other.uncertain


def check(store: Store, scale: Scale, ledger: Ledger) -> dict[str, object]:
    """Returns each violated condition with one place. `ledger` covers all since the load."""
    tables = store.read(COLUMNS)
    return dict([*check_sizes(tables, scale), *check_payments(tables), *check_orders(tables, scale),
                 *check_balances(tables), *check_stock(tables, scale),
                 *check_ledger(tables, ledger)])


def check_sizes(tables: Tables, scale: Scale) -> Iterator[Problem]:
    districts = len(WAREHOUSES) * len(DISTRICTS)
    for name, size in [("warehouse", len(WAREHOUSES)), ("district", districts),
                       ("customer", districts * scale.customers),
                       ("stock", len(WAREHOUSES) * scale.items)]:
        if len(tables[name]) != size:
            yield "table sizes", name


def check_payments(tables: Tables) -> Iterator[Problem]:
    paid: Counter[Row] = Counter()
    for _, w, d, *_, amount in tables["history"]:
        paid[w, d] += amount
    for w, total in tables["warehouse"]:
        if total != sum(row[2] for row in tables["district"] if row[0] == w):
            yield "condition 1", w
        if total != sum(amount for place, amount in paid.items() if place[0] == w):
            yield "condition 8", w
    for w, d, total, _ in tables["district"]:
        if total != paid[w, d]:
            yield "condition 9", (w, d)


def check_orders(tables: Tables, scale: Scale) -> Iterator[Problem]:
    lines = Counter(row[:3] for row in tables["order_line"])
    waiting = set(tables["new_order"])
    carriers: dict[Row, int | None] = {}
    ordered, queued = defaultdict(list), defaultdict(list)
    surplus_lines = Counter(row[:2] for row in tables["order_line"])
    for _, w, d, o, _, line_count, carrier in tables["orders"]:
        carriers[w, d, o] = carrier
        ordered[w, d].append(o)
        surplus_lines[w, d] -= line_count
        if (carrier is None) != ((w, d, o) in waiting):
            yield "condition 5", (w, d, o)
        if line_count != lines[w, d, o]:
            yield "condition 6", (w, d, o)
    for row in tables["order_line"]:
        if (row[3] is None) != (carriers.get(row[:3]) is None):
            yield "condition 7", row[:3]
    for w, d, o in waiting:
        queued[w, d].append(o)
    deliveries: Counter[Row] = Counter()
    for w, d, *_, count in tables["customer"]:
        deliveries[w, d] += count
    for w, d, _, next_order in tables["district"]:
        orders, queue = ordered[w, d], queued[w, d]
        if next_order - 1 != max(orders, default=0) or queue and next_order - 1 != max(queue):
            yield "condition 2", (w, d)
        if queue and max(queue) - min(queue) + 1 != len(queue):
            yield "condition 3", (w, d)
        if surplus_lines[w, d] != 0:
            yield "condition 4", (w, d)
        # The specification's constant difference holds only until the first Delivery.
        if len(orders) - len(queue) != scale.delivered_orders + deliveries[w, d]:
            yield "condition 11", (w, d)


def check_balances(tables: Tables) -> Iterator[Problem]:
    buyers = {(w, d, o): c for _, w, d, o, c, _, _ in tables["orders"]}
    charged: Counter[Row] = Counter()
    for w, d, o, delivery_date, amount, _, _, _ in tables["order_line"]:
        if delivery_date is not None:
            charged[w, d, buyers.get((w, d, o))] += amount
    payments = defaultdict(list)
    for *_, w, d, c, amount in tables["history"]:
        payments[w, d, c].append(amount)
    for w, d, c, balance, paid, payment_count, _ in tables["customer"]:
        if balance != charged[w, d, c] - sum(payments[w, d, c]):
            yield "condition 10", (w, d, c)
        if balance + paid != charged[w, d, c]:
            yield "condition 12", (w, d, c)
        if payment_count != len(payments[w, d, c]):
            yield "payment counts", (w, d, c)


def check_stock(tables: Tables, scale: Scale) -> Iterator[Problem]:
    """None of the twelve conditions would notice a lost update of the stock."""
    taken = defaultdict(list)
    for _, _, o, _, _, supplier, item, quantity in tables["order_line"]:
        if o > scale.customers:
            taken[supplier, item].append(quantity)
    for w, item, total, count in tables["stock"]:
        quantities = taken.get((w, item), [])
        if (total, count) != (sum(quantities), len(quantities)):
            yield "stock sums", (w, item)


def check_ledger(tables: Tables, ledger: Ledger) -> Iterator[Problem]:
    for name, rows, promised in [("orders", [row[:-1] for row in tables["orders"]], ledger.orders),
                                 ("payments", tables["history"], ledger.payments)]:
        stored = {}
        for row in rows:
            if (date := row[0]) == LOAD_DATE:
                continue
            if date in stored:
                yield f"repeated {name}", row
            if date not in promised and date not in ledger.uncertain:
                yield f"unacknowledged {name}", row
            stored[date] = row[1:]
        yield from ((f"acknowledged {name}", (date, *row)) for date, row in promised.items()
                    if stored.get(date) != row)
    delivered = Counter(row[1:4] + row[6:] for row in tables["orders"])
    yield from (("acknowledged deliveries", row) for row in Counter(ledger.deliveries) - delivered)
