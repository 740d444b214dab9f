"""The nine tables and their initial rows. Clause numbers are those of TPC-C, revision 5.11.

Every store holds integers, so that answers and sums compare exactly: money is in cents, taxes and
discounts are in ten-thousandths, and dates are in microseconds.
"""
import base64
import dataclasses
import random
from collections.abc import Iterator
from typing import Any, NamedTuple

WAREHOUSES = range(1, 3)
DISTRICTS = range(1, 11)
LOAD_DATE = 1_767_225_600_000_000
FIRST_PAYMENT = 10_00
SYLLABLES = "BAR OUGHT ABLE PRI PRES ESE ANTI CALLY ATION EING".split()
# The constants C of NURand for last names. Clause 2.1.6.1 restricts their difference.
LOAD_NAME_CONSTANT, RUN_NAME_CONSTANT = 157, 223

Row = tuple[Any, ...]


class Table(NamedTuple):
    key_length: int  # so many leading columns are the primary key
    types: dict[str, str]


def table(key_length: int, declarations: str) -> Table:
    return Table(key_length, dict(each.split() for each in declarations.split(",")))


def address_columns(prefix: str) -> str:
    return (f"{prefix}_street_1 varchar(20), {prefix}_street_2 varchar(20), "
            f"{prefix}_city varchar(20), {prefix}_state char(2), {prefix}_zip char(9)")


TABLES = {
    "item": table(1, "i_id int, i_im_id int, i_name varchar(24), i_price int, i_data varchar(50)"),
    "warehouse": table(1, f"""
        w_id int, w_name varchar(10), {address_columns("w")}, w_tax int, w_ytd bigint"""),
    "stock": table(2, f"""
        s_w_id int, s_i_id int, s_quantity int,
        {", ".join(f"s_dist_{district:02} char(24)" for district in DISTRICTS)},
        s_ytd int, s_order_cnt int, s_remote_cnt int, s_data varchar(50)"""),
    "district": table(2, f"""
        d_w_id int, d_id int, d_name varchar(10), {address_columns("d")}, d_tax int, d_ytd bigint,
        d_next_o_id int"""),
    "customer": table(3, f"""
        c_w_id int, c_d_id int, c_id int, c_first varchar(16), c_middle char(2), c_last varchar(16),
        {address_columns("c")}, c_phone char(16), c_since bigint, c_credit char(2),
        c_credit_lim bigint, c_discount int, c_balance bigint, c_ytd_payment bigint,
        c_payment_cnt int, c_delivery_cnt int, c_data varchar(500)"""),
    "history": table(0, """
        h_c_w_id int, h_c_d_id int, h_c_id int, h_w_id int, h_d_id int, h_date bigint,
        h_amount int, h_data varchar(24)"""),
    "orders": table(3, """
        o_w_id int, o_d_id int, o_id int, o_c_id int, o_entry_d bigint, o_carrier_id int,
        o_ol_cnt int, o_all_local int"""),
    "new_order": table(3, "no_w_id int, no_d_id int, no_o_id int"),
    "order_line": table(4, """
        ol_w_id int, ol_d_id int, ol_o_id int, ol_number int, ol_i_id int, ol_supply_w_id int,
        ol_delivery_d bigint, ol_quantity int, ol_amount int, ol_dist_info char(24)"""),
}
INDEXES = {
    "customer_by_name": ("customer", ["c_w_id", "c_d_id", "c_last", "c_first"]),
    "order_by_customer": ("orders", ["o_w_id", "o_d_id", "o_c_id", "o_id"]),
}


@dataclasses.dataclass(frozen=True)
class Scale:
    """A share of the specification's items, customers and orders."""
    share: float

    @property
    def items(self) -> int:
        return round(100_000 * self.share)

    @property
    def customers(self) -> int:
        """Of each district, which starts with as many orders."""
        return round(3000 * self.share)

    @property
    def last_names(self) -> int:
        return self.customers // 3

    @property
    def delivered_orders(self) -> int:
        return self.customers * 7 // 10


class Chance(random.Random):
    def between(self, low: int, high: int) -> int:
        """Like randint(), at a third of its cost."""
        return low + int(self.random() * (high - low + 1))

    def percent(self, share: int) -> bool:
        return self.random() * 100 < share

    def nurand(self, mask: int, constant: int, low: int, high: int) -> int:
        skewed = self.between(0, mask) | self.between(low, high)
        return (skewed + constant) % (high - low + 1) + low

    def text(self, shortest: int, longest: int) -> str:
        length = self.between(shortest, longest)
        return base64.b64encode(self.randbytes(length), b"Aa")[:length].decode()

    def digits(self, length: int) -> str:
        return f"{self.randrange(10 ** length):0{length}}"

    def address(self) -> Row:
        return (self.text(10, 20), self.text(10, 20), self.text(10, 20), self.text(2, 2),
                self.digits(4) + "11111")

    def product_data(self) -> str:
        data = self.text(26, 50)
        if not self.percent(10):
            return data
        at = self.between(0, len(data) - 8)
        return data[:at] + "ORIGINAL" + data[at + 8:]


def last_name(number: int) -> str:
    return SYLLABLES[number // 100] + SYLLABLES[number // 10 % 10] + SYLLABLES[number % 10]


def population(scale: Scale) -> Iterator[tuple[str, list[Row]]]:
    """The rows of clause 4.3.3.1, in parts of one table each. Every call gives the same ones."""
    chance, items = Chance(0), range(1, scale.items + 1)
    district_sum = FIRST_PAYMENT * scale.customers
    yield "item", [(item, chance.between(1, 10_000), chance.text(14, 24),
                    chance.between(1_00, 100_00), chance.product_data()) for item in items]
    for w in WAREHOUSES:
        yield "warehouse", [(w, chance.text(6, 10), *chance.address(), chance.between(0, 2000),
                             district_sum * len(DISTRICTS))]
        yield "stock", [(w, item, chance.between(10, 100),
                         *(chance.text(24, 24) for _ in DISTRICTS), 0, 0, 0, chance.product_data())
                        for item in items]
        for d in DISTRICTS:
            yield "district", [(w, d, chance.text(6, 10), *chance.address(),
                                chance.between(0, 2000), district_sum, scale.customers + 1)]
            yield from customers_of(w, d, scale, chance)
            yield from orders_of(w, d, scale, chance)


def customers_of(w: int, d: int, scale: Scale, chance: Chance) -> Iterator[tuple[str, list[Row]]]:
    def name(c: int) -> str:
        return last_name(c - 1 if c <= scale.last_names else
                         chance.nurand(255, LOAD_NAME_CONSTANT, 0, scale.last_names - 1))

    numbers = range(1, scale.customers + 1)
    yield "customer", [
        (w, d, c, chance.text(8, 16), "OE", name(c), *chance.address(), chance.digits(16),
         LOAD_DATE, "BC" if chance.percent(10) else "GC", 50_000_00, chance.between(0, 5000),
         -FIRST_PAYMENT, FIRST_PAYMENT, 1, 0, chance.text(300, 500)) for c in numbers]
    yield "history", [(w, d, c, w, d, LOAD_DATE, FIRST_PAYMENT, chance.text(12, 24))
                      for c in numbers]


def orders_of(w: int, d: int, scale: Scale, chance: Chance) -> Iterator[tuple[str, list[Row]]]:
    orders: list[Row] = []
    lines: list[Row] = []
    for o, c in enumerate(chance.sample(range(1, scale.customers + 1), scale.customers), 1):
        is_delivered, count = o <= scale.delivered_orders, chance.between(5, 15)
        orders.append((w, d, o, c, LOAD_DATE, chance.between(1, 10) if is_delivered else None,
                       count, 1))
        lines += [(w, d, o, number, chance.between(1, scale.items), w,
                   LOAD_DATE if is_delivered else None, 5,
                   0 if is_delivered else chance.between(1, 9_999_99), chance.text(24, 24))
                  for number in range(1, count + 1)]
    yield "orders", orders
    yield "new_order", [(w, d, o) for o in range(scale.delivered_orders + 1, scale.customers + 1)]
    yield "order_line", lines
