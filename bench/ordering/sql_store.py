"""The transactions as the specification's statements, on SQLite and PostgreSQL."""
import io
import itertools
import re
import sqlite3
from collections.abc import Callable
from typing import Any

from ordering import inputs
from ordering.inputs import Delivery, NewOrder, OrderStatus, Payment, Request, StockLevel
from ordering.tables import DISTRICTS, INDEXES, TABLES, Row, Scale, population

CUSTOMER = "c_w_id = ? AND c_d_id = ? AND c_id = ?"
ORDER = "o_w_id = ? AND o_d_id = ? AND o_id = ?"
LINES = "ol_w_id = ? AND ol_d_id = ? AND ol_o_id = ?"
PAY = "c_balance = c_balance - ?, c_ytd_payment = c_ytd_payment + ?, " \
      "c_payment_cnt = c_payment_cnt + 1"
# FOR UPDATE is used only at read committed.
STATEMENTS = {
    **{f"insert_{name}": f"INSERT INTO {name} VALUES ({', '.join('?' * len(table.types))})"
       for name, table in TABLES.items()},
    "buyer": f"""SELECT c_discount, c_last, c_credit, w_tax FROM customer, warehouse
                 WHERE w_id = c_w_id AND {CUSTOMER}""",
    "next_order": """SELECT d_next_o_id, d_tax FROM district WHERE d_w_id = ? AND d_id = ?
                     FOR UPDATE""",
    "count_order": "UPDATE district SET d_next_o_id = ? WHERE d_w_id = ? AND d_id = ?",
    "item": "SELECT i_price, i_name, i_data FROM item WHERE i_id = ?",
    "stock": f"""SELECT s_quantity, s_data, {", ".join(f"s_dist_{d:02}" for d in DISTRICTS)}
                 FROM stock WHERE s_w_id = ? AND s_i_id = ? FOR UPDATE""",
    "take_stock": """UPDATE stock SET s_quantity = ?, s_ytd = s_ytd + ?,
                     s_order_cnt = s_order_cnt + 1, s_remote_cnt = s_remote_cnt + ?
                     WHERE s_w_id = ? AND s_i_id = ?""",
    "pay_warehouse": "UPDATE warehouse SET w_ytd = w_ytd + ? WHERE w_id = ?",
    "warehouse": """SELECT w_name, w_city, w_street_1, w_street_2, w_state, w_zip FROM warehouse
                    WHERE w_id = ?""",
    "pay_district": "UPDATE district SET d_ytd = d_ytd + ? WHERE d_w_id = ? AND d_id = ?",
    "district": """SELECT d_name, d_city, d_street_1, d_street_2, d_state, d_zip FROM district
                   WHERE d_w_id = ? AND d_id = ?""",
    "namesakes": """SELECT c_id FROM customer WHERE c_w_id = ? AND c_d_id = ? AND c_last = ?
                    ORDER BY c_first""",
    "payer": f"""SELECT c_first, c_balance, c_credit, c_middle, c_last, c_street_1, c_street_2,
                 c_city, c_state, c_zip, c_phone, c_credit_lim, c_discount, c_since
                 FROM customer WHERE {CUSTOMER} FOR UPDATE""",
    "customer_data": f"SELECT c_data FROM customer WHERE {CUSTOMER}",
    "pay": f"UPDATE customer SET {PAY} WHERE {CUSTOMER}",
    "pay_with_data": f"UPDATE customer SET {PAY}, c_data = ? WHERE {CUSTOMER}",
    "customer": f"SELECT c_first, c_balance, c_middle, c_last FROM customer WHERE {CUSTOMER}",
    "last_order": """SELECT o_id, o_entry_d, o_carrier_id FROM orders
                     WHERE o_w_id = ? AND o_d_id = ? AND o_c_id = ? ORDER BY o_id DESC LIMIT 1""",
    "lines": f"""SELECT ol_i_id, ol_supply_w_id, ol_quantity, ol_amount, ol_delivery_d
                 FROM order_line WHERE {LINES} ORDER BY ol_number""",
    "oldest_order": """SELECT no_o_id FROM new_order WHERE no_w_id = ? AND no_d_id = ?
                       ORDER BY no_o_id LIMIT 1 FOR UPDATE""",
    "take_order": "DELETE FROM new_order WHERE no_w_id = ? AND no_d_id = ? AND no_o_id = ?",
    "recipient": f"SELECT o_c_id FROM orders WHERE {ORDER}",
    "deliver_order": f"UPDATE orders SET o_carrier_id = ? WHERE {ORDER}",
    "deliver_lines": f"UPDATE order_line SET ol_delivery_d = ? WHERE {LINES}",
    "order_sum": f"SELECT sum(ol_amount) FROM order_line WHERE {LINES}",
    "charge": f"""UPDATE customer SET c_balance = c_balance + ?, c_delivery_cnt = c_delivery_cnt + 1
                  WHERE {CUSTOMER}""",
    "orders_end": "SELECT d_next_o_id FROM district WHERE d_w_id = ? AND d_id = ?",
    "low_stock": """SELECT count(DISTINCT s_i_id) FROM order_line, stock
                    WHERE ol_w_id = ? AND ol_d_id = ? AND ol_o_id >= ? AND ol_o_id < ?
                    AND s_w_id = ol_w_id AND s_i_id = ol_i_id AND s_quantity < ?""",
}
CREATE_INDEXES = [f"CREATE INDEX {index} ON {name} ({', '.join(columns)})"
                  for index, (name, columns) in INDEXES.items()]

# Runs one of STATEMENTS with its arguments, and returns all rows.
Sql = Callable[..., list[Row]]


def create_table(name: str) -> str:
    key_length, types = TABLES[name]
    parts = [f"{column} {kind}" for column, kind in types.items()]
    if key_length:
        parts.append(f"PRIMARY KEY ({', '.join(list(types)[:key_length])})")
    return f"CREATE TABLE {name} ({', '.join(parts)})"


def customer_number(sql: Sql, w: int, d: int, customer: int | str) -> Any:
    if isinstance(customer, int):
        return customer
    return inputs.middle(sql("namesakes", w, d, customer))[0]


def new_order(sql: Sql, order: NewOrder) -> Any:
    w, d, c, lines, date = order
    [(discount, last, credit, warehouse_tax)] = sql("buyer", w, d, c)
    [(o, district_tax)] = sql("next_order", w, d)
    sql("count_order", o + 1, w, d)
    sql("insert_orders", w, d, o, c, date, None, len(lines), inputs.is_all_local(order))
    sql("insert_new_order", w, d, o)
    shown = []
    for number, (item, supplier, quantity) in enumerate(lines, 1):
        if not (found := sql("item", item)):
            raise inputs.UnusedItem
        [(price, name, item_data)] = found
        [(in_stock, stock_data, *infos)] = sql("stock", supplier, item)
        left, amount = inputs.quantity_left(in_stock, quantity), quantity * price
        sql("take_stock", left, quantity, int(supplier != w), supplier, item)
        sql("insert_order_line", w, d, o, number, item, supplier, None, quantity, amount,
            infos[d - 1])
        shown.append((amount, name, left, inputs.brand(item_data, stock_data)))
    total = inputs.order_total((each[0] for each in shown), discount, warehouse_tax + district_tax)
    return o, last, credit, total, shown


def payment(sql: Sql, paid: Payment) -> Any:
    w, d, customer_w, customer_d, _, amount, date = paid
    sql("pay_warehouse", amount, w)
    [(warehouse_name, warehouse_city, *_)] = sql("warehouse", w)
    sql("pay_district", amount, w, d)
    [(district_name, district_city, *_)] = sql("district", w, d)
    c, data = customer_number(sql, customer_w, customer_d, paid.customer), ""
    key = customer_w, customer_d, c
    [(first, balance, credit, *_)] = sql("payer", *key)
    if credit == "BC":
        data = inputs.bad_credit_data(paid, c, sql("customer_data", *key)[0][0])
        sql("pay_with_data", amount, amount, data, *key)
    else:
        sql("pay", amount, amount, *key)
    sql("insert_history", *key, w, d, date, amount, f"{warehouse_name}    {district_name}")
    return c, first, balance - amount, data[:200], warehouse_city, district_city


def order_status(sql: Sql, asked: OrderStatus) -> Any:
    w, d, _ = asked
    c = customer_number(sql, w, d, asked.customer)
    [(first, balance, *_)] = sql("customer", w, d, c)
    [(o, date, carrier)] = sql("last_order", w, d, c)
    return c, first, balance, o, date, carrier, sql("lines", w, d, o)


def delivery(sql: Sql, batch: Delivery) -> Any:
    w, carrier, date = batch
    delivered = []
    for d in DISTRICTS:
        if not (oldest := sql("oldest_order", w, d)):
            continue
        [(o,)] = oldest
        sql("take_order", w, d, o)
        [(c,)] = sql("recipient", w, d, o)
        sql("deliver_order", carrier, w, d, o)
        sql("deliver_lines", date, w, d, o)
        [(total,)] = sql("order_sum", w, d, o)
        sql("charge", total, w, d, c)
        delivered.append((d, o, total))
    return delivered


def stock_level(sql: Sql, asked: StockLevel) -> Any:
    w, d, threshold = asked
    [(end,)] = sql("orders_end", w, d)
    return sql("low_stock", w, d, end - inputs.RECENT_ORDERS, end, threshold)[0][0]


BODIES: dict[type, Callable[[Sql, Any], Any]] = {
    NewOrder: new_order, Payment: payment, OrderStatus: order_status, Delivery: delivery,
    StockLevel: stock_level}


class SqlStore:
    connection: Any
    cursor: Any
    begin_writing: str
    begin_reading: str
    conflicts: tuple[type[Exception], ...] = ()
    attempts = 0

    def sql(self, name: str, *arguments: object) -> list[Row]:
        raise NotImplementedError

    def run(self, request: Request) -> Any:
        only_reads = isinstance(request, (OrderStatus, StockLevel))
        while True:
            self.attempts += 1
            self.cursor.execute(self.begin_reading if only_reads else self.begin_writing)
            try:
                answer = BODIES[type(request)](self.sql, request)
                self.cursor.execute("COMMIT")
                return answer
            except inputs.UnusedItem:
                self.cursor.execute("ROLLBACK")
                return None
            except self.conflicts:
                self.cursor.execute("ROLLBACK")

    def read(self, columns: dict[str, list[str]]) -> dict[str, list[Row]]:
        tables = {}
        self.cursor.execute(self.begin_reading.replace("READ COMMITTED", "REPEATABLE READ"))
        for name, chosen in columns.items():
            self.cursor.execute(f"SELECT {', '.join(chosen)} FROM {name}")
            tables[name] = self.cursor.fetchall()
        self.cursor.execute("COMMIT")
        return tables

    def close(self) -> None:
        self.connection.close()


class SqliteStore(SqlStore):
    begin_writing, begin_reading = "BEGIN IMMEDIATE", "BEGIN"

    def __init__(self, file: str) -> None:
        self.connection = sqlite3.connect(file, timeout=120, isolation_level=None)
        self.cursor = self.connection.executescript(
            f"PRAGMA journal_mode = WAL; PRAGMA synchronous = FULL; PRAGMA mmap_size = {1 << 30}")
        self.statements = {name: text.removesuffix("FOR UPDATE")
                           for name, text in STATEMENTS.items()}

    def sql(self, name: str, *arguments: object) -> list[Row]:
        rows: list[Row] = self.cursor.execute(self.statements[name], arguments).fetchall()
        return rows

    def load(self, scale: Scale) -> None:
        self.cursor.execute("BEGIN")
        for name, table in TABLES.items():
            self.cursor.execute(create_table(name) + " WITHOUT ROWID" * bool(table.key_length))
        for name, rows in population(scale):
            self.cursor.executemany(STATEMENTS[f"insert_{name}"], rows)
        for statement in *CREATE_INDEXES, "COMMIT", "ANALYZE", "PRAGMA wal_checkpoint(TRUNCATE)":
            self.cursor.execute(statement)


class PostgresStore(SqlStore):
    def __init__(self, url: str, isolation: str) -> None:
        import psycopg2.extensions  # the other stores work without it
        self.connection = psycopg2.connect(url)
        self.connection.autocommit = True
        self.cursor = self.connection.cursor()
        self.conflicts = (psycopg2.extensions.TransactionRollbackError,)
        self.locks_rows = isolation == "READ COMMITTED"
        self.begin_writing = f"BEGIN ISOLATION LEVEL {isolation}"
        self.begin_reading = f"{self.begin_writing} READ ONLY"
        self.calls: dict[str, str] = {}

    def prepare(self) -> None:
        for name, text in STATEMENTS.items():
            numbers = itertools.count(1)
            numbered = re.sub(r"\?", lambda _: f"${next(numbers)}", text)
            self.cursor.execute(f"PREPARE {name} AS " + (
                numbered if self.locks_rows else numbered.removesuffix("FOR UPDATE")))
            self.calls[name] = f"EXECUTE {name} ({', '.join(['%s'] * text.count('?'))})"

    def sql(self, name: str, *arguments: object) -> list[Row]:
        if not self.calls:
            self.prepare()
        self.cursor.execute(self.calls[name], arguments)
        rows: list[Row] = self.cursor.fetchall() if self.cursor.description else []
        return rows

    def load(self, scale: Scale) -> None:
        for name in TABLES:
            self.cursor.execute(create_table(name))
        for name, rows in population(scale):
            text = "".join("\t".join(r"\N" if value is None else str(value) for value in row) + "\n"
                           for row in rows)
            self.cursor.copy_from(io.StringIO(text), name)
        for statement in *CREATE_INDEXES, "VACUUM ANALYZE", "CHECKPOINT":
            self.cursor.execute(statement)
