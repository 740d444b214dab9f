"""A table gives the same documents however a spreadsheet saves it, or a refusal with the cause."""

import csv
import datetime
import io
import random

import pytest
from imports import load, refused, stored

MONTHS = "January February March April May June July August September October November December"
MONTHS = MONTHS.split()
DATE_FORMS = [
    "{d:%Y-%m-%d}", "{d:%d.%m.%Y}", "{d.day}.{d.month}.{d.year}", "{d.month}/{d.day}/{d.year}",
    "{d:%d/%m/%Y}", "{d:%d-%m-%Y}", "{d:%Y/%m/%d}", "{d.month}/{d.day}/{d:%y}",
    "{d.day} {month:.3} {d.year}", "{d.day}-{month:.3}-{d:%y}", "{month} {d.day}, {d.year}",
    "{d.year}年{d.month}月{d.day}日"]
MARKS = [(".", ""), (".", ","), (".", "'"), (",", ""), (",", "."), (",", "\u00a0")]
AMOUNT_FORMS = [("{}", "-{}"), ("${}", "-${}"), (" ${} ", " $({})"), ("{}", "({})"),
                ("{} €", "-{} €"), ("{}", "{}-"), ("CHF {}", "CHF -{}"), ("{}", "\u2212{}")]
MARKERS = ["", "-", "#DIV/0!", "#N/A", "n/a", "NULL", "#WERT!"]
ITEMS = ["Rope", "Lamp, brass", 'Nail 5"', "Crème", "Saw; large", "Two\nlines", "Oil 5W-30"]


def ledger(rng):
    rows = [{"item": rng.choice(ITEMS),
             "day": datetime.date(2024, 1, 1) + datetime.timedelta(rng.randrange(700)),
             "amount": rng.randrange(-200_000, 900_000) / 100, "count": rng.randrange(1, 500),
             "paid": rng.random() < 0.5} for _ in range(rng.randrange(4, 12))]
    rows[1]["day"] = datetime.date(2025, 1, 31)  # shows the order of day and month
    rows[2][rng.choice(["day", "amount", "count"])] = None
    names = ["item", *rng.sample(["day", "amount", "count", "paid"], 4)]
    return [{name: row[name] for name in names} for row in rows]


def saved(rows, rng, has_totals):
    date_form, (point, group) = rng.choice(DATE_FORMS), rng.choice(MARKS)
    signs, marker = rng.choice(AMOUNT_FORMS), rng.choice(MARKERS)
    truths = rng.choice([("false", "true"), ("FALSE", "TRUE"), ("FALSCH", "WAHR")])

    def cell(value):
        if isinstance(value, datetime.date):
            return date_form.format(d=value, month=MONTHS[value.month - 1])
        if isinstance(value, float):
            digits = f"{abs(value):,.2f}".translate({ord(","): group, ord("."): point})
            return signs[value < 0].format(digits)
        return marker if value is None else truths[value] if isinstance(value, bool) else value

    table = [list(rows[0]), *([cell(value) for value in row.values()] for row in rows)]
    if has_totals:
        sums = {name: cell(sum(row[name] or 0 for row in rows)) for name in ("amount", "count")}
        label = rng.choice(["Total", "Summe", "Grand Total", "All depots", ""])
        table.append([label, *(sums.get(name, "") for name in table[0][1:])])
    if rng.random() < 0.3:
        table[:0] = [["Ledger of the north depot", "", "", "", ""], [""] * 5]
    text, end = io.StringIO(), rng.choice(["\r\n", "\n"])
    csv.writer(text, delimiter=rng.choice(",;\t"), lineterminator=end,
               quoting=rng.choice([csv.QUOTE_MINIMAL, csv.QUOTE_ALL])).writerows(table)
    content = text.getvalue().removesuffix(rng.choice([end, ""]))
    return content.encode(rng.choice(["utf-8", "utf-8-sig", "utf-16"]))


@pytest.mark.parametrize("seed", range(60))
def test_every_way_to_save_a_table_gives_its_rows(ashlar, seed):
    rng = random.Random(seed)
    rows = ledger(rng)
    has_totals = seed % 4 == 0
    content = saved(rows, rng, has_totals)
    if has_totals:
        assert "looks like totals" in refused(ashlar, content)
    done = load(ashlar, content, *["--skip-bad"] * has_totals, code=int(has_totals))
    assert "warning" not in done.err
    assert stored(ashlar) == {str(number): {**row, "day": row["day"] and row["day"].isoformat()}
                              for number, row in enumerate(rows, 1)}


def column(cells, name="n"):
    return f"id;{name}\n" + "".join(f"k{at};{cell}\n" for at, cell in enumerate(cells))


@pytest.mark.parametrize("cells, values", [
    (["1/31/2025 9:30 PM", "2/1/2025 12:05:09 AM"], ["2025-01-31T21:30:00", "2025-02-01T00:05:09"]),
    (["31.01.2025 09:30 +0100", "2025-02-01"], ["2025-01-31T09:30:00+01:00", "2025-02-01"]),
    (["Friday, January 31st, 2025", "3. März 1999"], ["2025-01-31", "1999-03-03"]),
    (["01.01.2025", "02.02.2025"], ["2025-01-01", "2025-02-02"]),
    (["$9.50", "(4.00)", " $ - ", "-"], [9.5, -4, 0, None]),
    (["$1,020.50", "$7"], [1020.5, 7]), (["5,-", "7,50"], [5, 7.5]), (["3 kg", "4kg"], [3, 4]),
    (["40%", "-2%"], [40, -2]), (["1 200", "8"], [1200, 8]),
    (["1.2.10", "1.3.11"], None), (["Alien", "1917", "Heat"], None), (["007", "12", "B4"], None),
    (["1", "2", "3", "4", "A5", "B6", "7c", "D-8"], None), (["2025-01-31", "soon"], None),
    (["31.1.25", "1.2.25"], ["2025-01-31", "2025-02-01"]),
    (["31/12/9999", "31 de janeiro de 2025"], ["9999-12-31", "2025-01-31"]),
    (["31.01.2025 9.30 Uhr", "31-JAN-25 09.30.15 p.m.", "2025/01/31 9:30:00 AM GMT+1"],
     ["2025-01-31T09:30:00", "2025-01-31T21:30:15", "2025-01-31T09:30:00+01:00"]),
    (["CA$12.50", "CA$9"], [12.5, 9]), (["₹1,23,456.00", "₹950.00"], [123456, 950]),
    (["10.15.7", "11.2", "12.6.1"], None), (["0.9.10", "0.9.11"], None),
    (["31.01.2025 09:00-10:00"], None), (["5", "#N/D", "\u00a0"], [5, None, None]),
    (["Fri Jan 31 09:30:00 2025", "Sat Feb  1 09:30:00 UTC 2025", "31/Jan/2025:09:30:00 +0100"],
     ["2025-01-31T09:30:00", "2025-02-01T09:30:00Z", "2025-01-31T09:30:00+01:00"]),
    (["2025년 1월 31일", "1 февраля 2025 г.", "Feb 2, 2025 9 PM"],
     ["2025-01-31", "2025-02-01", "2025-02-02T21:00:00"]),
], ids=range(26))
def test_cells_that_have_one_meaning(ashlar, cells, values):
    load(ashlar, column(cells))
    assert [row["n"] for row in stored(ashlar).values()] == (values or cells)


@pytest.mark.parametrize("name, cells, values", [
    ("version", ["1.1", "1.10"], None), ("version", ["1", "2"], [1, 2]),
    ("phone", ["612 345 678", "699 111 222"], None), ("apt", ["12", "4B", "7"], None),
    ("comment", ["5", "call back", "10"], None), ("isbn", ["1566199093", "156619909X"], None),
    ("lat", ["48.137", "52.520"], [48.137, 52.52]), ("lon", ["11,575"], [11.575]),
    ("contact", ["(415) 555-0123", "2125550123"], None),
    ("Date of invoice", ["31.01.2025"], ["2025-01-31"]),
])
def test_the_name_tells_what_the_cells_are(ashlar, name, cells, values):
    load(ashlar, column(cells, name))
    assert [row[name] for row in stored(ashlar).values()] == (values or cells)


@pytest.mark.parametrize("cells, cause", [
    (["31", "about 20"], "is not a number"), (["31", "#####"], "is not a number"),
    (["$5", "5 €"], "another unit"), (["0.4", "50%"], "another unit"),
    (["31.01.2025", "30.02.2025"], "is not a date"), (["31/1/2025", "1/31/2025"], "another order"),
    (["1/31/25", "1/31/45"], "no century"), (["1/1/2025", "3/4/2025"], "--dates dmy"),
    (["1/31/2025 9:30", "2/1/2025 9:30 AM CST"], "time zone"),
], ids=range(9))
def test_an_unclear_cell_is_named(ashlar, cells, cause):
    message = refused(ashlar, column(cells))
    assert f'line 3, "{cells[1]}" in the column "n"' in message and cause in message
    load(ashlar, column(cells), "--text", "n")
    assert [row["n"] for row in stored(ashlar).values()] == cells


@pytest.mark.parametrize("order, day", [
    ("dmy", "2011-04-03"), ("mdy", "2011-03-04"), ("ymd", "2003-04-11")])
def test_an_option_gives_the_order_of_a_date(ashlar, order, day):
    load(ashlar, column(["03/04/11"]), "--dates", order)
    assert stored(ashlar)["k0"]["n"] == day


@pytest.mark.parametrize("name, cell", [("Price List", "$9.50"), ("Cost per item", "9.50")])
def test_a_word_among_amounts_is_named_whatever_the_name_ends_with(ashlar, name, cell):
    assert '"ask" in the column' in refused(ashlar, column([cell, "ask", cell], name))


@pytest.mark.parametrize("name, cell, cause", [
    ("EAN", "4.00638E+12", "rounded"), ("Date of birth", "5/14/34", "no century")])
def test_the_name_shows_that_digits_are_lost(ashlar, name, cell, cause):
    assert cause in refused(ashlar, column([cell], name))
    load(ashlar, column([cell]))


def test_other_signs_of_a_date(ashlar):
    assert "--dates ymd" in refused(ashlar, column(["25/01/31", "25/02/04"]))
    assert "--dates dmy" in refused(ashlar, column(["1.2.25", "3.4.25"], "Datum"))
    assert "--dates dmy" in refused(ashlar, "build,due\n1.15.10,3/4/2025\n")
    for name in ("Order Date", "day"):
        assert "count of days" in refused(ashlar, column(["45688", "45692"], name))
    load(ashlar, "day,due\n3/4/2025,4/30/2025\n", "--key", "day")
    assert stored(ashlar) == {"2025-03-04": {"day": "2025-03-04", "due": "2025-04-30"}}


@pytest.mark.parametrize("rows, line, cause", [
    ("north,12,5\nsouth,7,3\nTotal,19,8\n", 4, "totals"),
    ("Total,19,8\nnorth,12,5\nsouth,7,3\n", 2, "totals"),
    ("a,1,5\nb,3,3\nnorth Total,4,8\nc,2,2\n", 4, "totals"),
    ("north,12,5\nsouth,7,3\n,19,\n", 4, "totals"),
    ("north,12,5\nsouth,7,3\nTotal,20,9\n", 4, "totals"),
    ("north,12,5\nsouth,7,3\nTotal,9.5,4.0\n", 4, "totals"),
    ("north,12,5\nsouth,7,3\nAverage,9.5,\n", 4, "totals"),
    ("north,12,5\nsouth,3", 3, "cut off"),
    ("north,12,5\nsouth,3\n4,5\neast,1,1\n", 3, "broken into two lines"),
], ids=range(9))
def test_a_row_that_is_not_data_is_named(ashlar, rows, line, cause):
    content = "depot,parcels,crates\n" + rows
    message = refused(ashlar, content)
    assert f"line {line}," in message and cause in message
    load(ashlar, content, "--all-rows", "--text", "depot")
    assert len(stored(ashlar)) == len(rows.splitlines())


def test_totals_that_are_named_in_a_later_column_or_follow_others(ashlar):
    assert "line 4, the row looks like totals" in refused(
        ashlar, "region,name,n\nN,Ann,1\nN,Bo,2\nN,Total,3\n")
    load(ashlar, "region,n\nN,1\nN,2\nN Total,3\nS,4\nS,5\nS Total,9\n", "--skip-bad", code=1)
    assert [row["n"] for row in stored(ashlar).values()] == [1, 2, 4, 5]


@pytest.mark.parametrize("rows", [
    "Shell,5,1\nTotal,7,2\nEni,1,9\n", "a,1,10\nb,2,20\nc,3,30\n",
    "Shell,9,6\nEni,5,4\nTotal,7,5\n", "Total,7,5\nShell,9,6\nEni,5,4\n",
    "Shell,many,few\nEni,few,few\nTotal,few,many\n",
    "Total north,5,1\nTotal south,5,2\nTotal east,1,9\n"])
def test_rows_that_only_resemble_totals_are_data(ashlar, rows):
    load(ashlar, "firm,wells,ships\n" + rows)
    assert len(stored(ashlar)) == 3


def test_a_query_names_the_spelling_of_a_field(ashlar):
    load(ashlar, "id,AGE,Unit Price\n1,31,5\n")
    assert 'field "AGE", not "age"' in ashlar("find", "where age > 30", code=1).err
    assert '$["Unit Price"]' in ashlar("count", "where unit_price > 1").err
    assert '"AGE"' in ashlar("group", "compute sum age").err
    assert not ashlar("count", 'where AGE > 40 and $["Unit Price"] > 1').err
