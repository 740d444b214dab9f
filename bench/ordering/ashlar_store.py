"""The transactions on Ashlar, as an application would write them from the guides.

Do not tune this file: it measures what plain code gets.
"""
import operator
from collections.abc import Callable
from typing import Any

import ashlar
from ordering import inputs
from ordering.inputs import Delivery, NewOrder, OrderStatus, Payment, Request, StockLevel
from ordering.tables import DISTRICTS, INDEXES, TABLES, Row, Scale, population

ROWS_PER_LOAD = 1000
# The key of a row, from its primary key. Numbers that a range follows have a fixed width.
KEYS: dict[str, Callable[..., str]] = {
    "item": "item:{:06}".format,
    "warehouse": "warehouse:{}".format,
    "stock": "stock:{}:{:06}".format,
    "district": "district:{}:{:02}".format,
    "customer": "customer:{}:{:02}:{:04}".format,
    "history": lambda: "history:" + ashlar.new_id(),
    "orders": "orders:{}:{:02}:{:08}".format,
    "new_order": "new_order:{}:{:02}:{:08}".format,
    "order_line": "order_line:{}:{:02}:{:08}:{:02}".format,
}


def lines_prefix(w: int, d: int, o: int) -> str:
    return f"order_line:{w}:{d:02}:{o:08}:"


def find_customer(tx: ashlar.Transaction, w: int, d: int, customer: int | str) -> Any:
    if isinstance(customer, int):
        return tx.get(KEYS["customer"](w, d, customer))
    namesakes = tx.find("customer:", {"c_w_id": w, "c_d_id": d, "c_last": customer}, sort="c_first")
    return inputs.middle([document for _, document in namesakes])


def new_order(tx: ashlar.Transaction, order: NewOrder) -> Any:
    w, d, c, lines, date = order
    warehouse: Any = tx.get(KEYS["warehouse"](w))
    district: Any = tx.get(KEYS["district"](w, d))
    o = district["d_next_o_id"]
    tx.patch(KEYS["district"](w, d), {"$inc": {"d_next_o_id": 1}})
    customer: Any = tx.get(KEYS["customer"](w, d, c))
    tx.set(KEYS["orders"](w, d, o), {
        "o_w_id": w, "o_d_id": d, "o_id": o, "o_c_id": c, "o_entry_d": date, "o_carrier_id": None,
        "o_ol_cnt": len(lines), "o_all_local": inputs.is_all_local(order)})
    tx.set(KEYS["new_order"](w, d, o), {"no_w_id": w, "no_d_id": d, "no_o_id": o})
    items = tx.get_many([KEYS["item"](line.item) for line in lines])
    stock_keys = [KEYS["stock"](line.supplier, line.item) for line in lines]
    stocks: dict[str, Any] = dict(zip(stock_keys, tx.get_many(stock_keys)))
    shown = []
    for number, (line, item, key) in enumerate(zip(lines, items, stock_keys), 1):
        if item is None:
            raise inputs.UnusedItem
        stock = stocks[key]  # an order may name an item twice
        stock["s_quantity"] = inputs.quantity_left(stock["s_quantity"], line.quantity)
        tx.patch(key, {"$set": {"s_quantity": stock["s_quantity"]},
                       "$inc": {"s_ytd": line.quantity, "s_order_cnt": 1,
                                "s_remote_cnt": int(line.supplier != w)}})
        amount = line.quantity * item["i_price"]
        tx.set(KEYS["order_line"](w, d, o, number), {
            "ol_w_id": w, "ol_d_id": d, "ol_o_id": o, "ol_number": number, "ol_i_id": line.item,
            "ol_supply_w_id": line.supplier, "ol_delivery_d": None, "ol_quantity": line.quantity,
            "ol_amount": amount, "ol_dist_info": stock[f"s_dist_{d:02}"]})
        shown.append((amount, item["i_name"], stock["s_quantity"],
                      inputs.brand(item["i_data"], stock["s_data"])))
    total = inputs.order_total((each[0] for each in shown), customer["c_discount"],
                               warehouse["w_tax"] + district["d_tax"])
    return o, customer["c_last"], customer["c_credit"], total, shown


def payment(tx: ashlar.Transaction, paid: Payment) -> Any:
    w, d, customer_w, customer_d, _, amount, date = paid
    warehouse: Any = tx.get(KEYS["warehouse"](w))
    tx.patch(KEYS["warehouse"](w), {"$inc": {"w_ytd": amount}})
    district: Any = tx.get(KEYS["district"](w, d))
    tx.patch(KEYS["district"](w, d), {"$inc": {"d_ytd": amount}})
    customer = find_customer(tx, customer_w, customer_d, paid.customer)
    c, data = customer["c_id"], ""
    update: dict[str, Any] = {
        "$inc": {"c_balance": -amount, "c_ytd_payment": amount, "c_payment_cnt": 1}}
    if customer["c_credit"] == "BC":
        data = inputs.bad_credit_data(paid, c, customer["c_data"])
        update["$set"] = {"c_data": data}
    tx.patch(KEYS["customer"](customer_w, customer_d, c), update)
    tx.add("history:", {
        "h_c_w_id": customer_w, "h_c_d_id": customer_d, "h_c_id": c, "h_w_id": w, "h_d_id": d,
        "h_date": date, "h_amount": amount,
        "h_data": f"{warehouse['w_name']}    {district['d_name']}"})
    return (c, customer["c_first"], customer["c_balance"] - amount, data[:200],
            warehouse["w_city"], district["d_city"])


def order_status(tx: ashlar.Transaction, asked: OrderStatus) -> Any:
    w, d, _ = asked
    customer = find_customer(tx, w, d, asked.customer)
    [(_, order)] = tx.find("orders:", {"o_w_id": w, "o_d_id": d, "o_c_id": customer["c_id"]},
                           sort="-o_id", limit=1)
    lines = [(line["ol_i_id"], line["ol_supply_w_id"], line["ol_quantity"], line["ol_amount"],
              line["ol_delivery_d"]) for line in tx.values(lines_prefix(w, d, order["o_id"]))]
    return (customer["c_id"], customer["c_first"], customer["c_balance"], order["o_id"],
            order["o_entry_d"], order["o_carrier_id"], lines)


def delivery(tx: ashlar.Transaction, batch: Delivery) -> Any:
    w, carrier, date = batch
    delivered = []
    for d in DISTRICTS:
        oldest = list(tx.items(f"new_order:{w}:{d:02}:", limit=1))
        if not oldest:
            continue
        [(key, waiting)] = oldest
        o = waiting["no_o_id"]
        tx.delete(key)
        order: Any = tx.get(KEYS["orders"](w, d, o))
        tx.patch(KEYS["orders"](w, d, o), {"o_carrier_id": carrier})
        tx.update_where(lines_prefix(w, d, o), {}, {"ol_delivery_d": date})
        total = sum(line["ol_amount"] for line in tx.values(lines_prefix(w, d, o)))
        tx.patch(KEYS["customer"](w, d, order["o_c_id"]),
                 {"$inc": {"c_balance": total, "c_delivery_cnt": 1}})
        delivered.append((d, o, total))
    return delivered


def stock_level(tx: ashlar.Transaction, asked: StockLevel) -> Any:
    w, d, threshold = asked
    district: Any = tx.get(KEYS["district"](w, d))
    end = district["d_next_o_id"]
    lines = tx.range(lines_prefix(w, d, end - inputs.RECENT_ORDERS), lines_prefix(w, d, end))
    items = sorted({line["ol_i_id"] for _, line in lines})
    stocks: list[Any] = tx.get_many([KEYS["stock"](w, item) for item in items])
    return sum(stock["s_quantity"] < threshold for stock in stocks)


BODIES: dict[type, Callable[[ashlar.Transaction, Any], Any]] = {
    NewOrder: new_order, Payment: payment, OrderStatus: order_status, Delivery: delivery,
    StockLevel: stock_level}


class AshlarStore:
    def __init__(self, db: ashlar.Database) -> None:
        self.db = db
        self.attempts = 0

    def run(self, request: Request) -> Any:
        def attempt(tx: ashlar.Transaction) -> Any:
            self.attempts += 1
            return BODIES[type(request)](tx, request)

        if isinstance(request, (OrderStatus, StockLevel)):
            with self.db.transaction(read_only=True) as tx:
                return attempt(tx)
        try:
            return self.db.transact(attempt)
        except inputs.UnusedItem:
            return None

    def load(self, scale: Scale) -> None:
        for name, rows in population(scale):
            key_length, columns = TABLES[name]
            for first in range(0, len(rows), ROWS_PER_LOAD):
                self.db.update({KEYS[name](*row[:key_length]): dict(zip(columns, row))
                                for row in rows[first:first + ROWS_PER_LOAD]})
        for index, (name, fields) in INDEXES.items():
            self.db.create_index(index, f"{name}:", fields)
        self.db.compact()

    def read(self, columns: dict[str, list[str]]) -> dict[str, list[Row]]:
        with self.db.transaction(read_only=True) as tx:
            return {name: list(map(operator.itemgetter(*chosen), tx.values(f"{name}:")))
                    for name, chosen in columns.items()}

    def close(self) -> None:
        self.db.close()
