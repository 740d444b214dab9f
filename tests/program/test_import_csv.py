"""`import` of CSV and TSV: layouts, quoting and column types."""

import pytest
from imports import load, refused, stored

PARTS = {"1": {"id": 1, "name": "bolt", "price": 0.25},
         "2": {"id": 2, "name": "nut", "price": 12.5}}


@pytest.mark.parametrize("content", [
    "Parts list\n\nid,name,price\n1,bolt,0.25\n2,nut,12.5",
    "Parts list,,\n,,\nid,name,price\n1,bolt,0.25\n,,\n\n   \n2,nut,12.5\n,,\n",
    "[Draft] Parts, spring, north\nid;name;price\n1;bolt;0,25\n2;nut;12,5\n",
    "One\nTwo\nThree\nFour\nid,name,price\n1,bolt,0.25\n2,nut,12.5\n",
    "# Exported: today, by me, here\nid,name,price\n1,bolt,0.25\n2,nut,12.5\n",
    "Part,,Cost\nid,name,price\n1,bolt,0.25\n2,nut,12.5\n",
    "sep=;\nid;name;price\n1;bolt;0,25\n2;nut;12,5\n",
    'id , name, price \n1, "bolt" , 0.25\n 2,nut , 12.5\n',
    '"id","name","price"\n"1","bolt","0,25"\n"2","nut","12,5"\n',
    ",id,name,price,\n,1,bolt,0.25,\n,2,nut,12.5,,\n",
    "id,name,price\r\n1,bolt,0.25\r\n2,nut,12.5\r\n\x1a",
    "id,name,price\r\n1,bolt,0.25\r\n2,nut,12.5\x1a",
    "id,name,price\n--,----,-----\n1,bolt,0.25\n2,nut,12.5\n",
    "id|name|price\n1|bolt|2.5E-01\n2|nut|1.25E+01\n",
    "\ufeffid,name,price\n1,bolt,.25\n\ufeffid,name,price\n2,nut,12.5\n",
])
def test_layouts(ashlar, content):
    load(ashlar, content)
    assert stored(ashlar) == PARTS


def test_one_column_with_decimal_commas(ashlar):
    load(ashlar, "Preis\r\n1,50\r\n3\r\n1.002,75\r\n")
    assert [row["Preis"] for row in stored(ashlar).values()] == [1.5, 3, 1002.75]


def test_the_type_line_of_powershell(ashlar):
    load(ashlar, '#TYPE System.Object\r\n"Name","Age"\r\n"Ann","31"\r\n')
    assert stored(ashlar) == {"1": {"Name": "Ann", "Age": 31}}


def test_skipped_titles_are_reported(ashlar):
    assert "line 3 is the header" in load(ashlar, "Parts\n\nid,name\n1,bolt\n").err


def test_a_title_as_wide_as_the_table_gets_a_hint(ashlar):
    assert "--header 2" in refused(ashlar, "Source,stock\nid,name\nb1,bolt\n")


def test_the_csv_of_mongoexport(ashlar):
    load(ashlar, f"_id,n\nObjectId({'ab' * 12}),1\n")
    assert stored(ashlar) == {"ab" * 12: {"_id": "ab" * 12, "n": 1}}


def test_a_table_without_a_header(ashlar):
    content = "1,bolt,0.25\n2,nut,12.5\n"
    assert "--columns" in refused(ashlar, content, "--number")
    load(ashlar, content, "--columns", "id,name,price")
    assert stored(ashlar) == PARTS


def test_options_override_the_guesses(ashlar):
    load(ashlar, "id:a:b\nid:name:price\n1:bolt:0.25\n2:nut:12.5\n", "--delimiter", ":",
         "--header", "2")
    assert stored(ashlar) == PARTS
    load(ashlar, "{a},b\nx,y\n", "--format", "csv", "--key", "b")
    assert stored(ashlar)["y"] == {"{a}": "x", "b": "y"}


@pytest.mark.parametrize("end", ["\n", "\r\n", "\r"])
def test_quoted_line_breaks(ashlar, end):
    content = 'id,text\n1,"two\n\n""lines"", "\n2,5" nail\n'
    load(ashlar, content.replace("\n", end))
    assert [row["text"] for row in stored(ashlar).values()] == ['two\n\n"lines", ', '5" nail']
    assert "line 6," in load(ashlar, (content + "3,a,b\n").replace("\n", end), code=2).err


def test_tsv_needs_no_quoting(ashlar):
    load(ashlar, 'id\ttext\n1\t"Stop" she said, twice\n2\t"open\n')
    assert [row["text"] for row in stored(ashlar).values()] == ['"Stop" she said, twice', '"open']


def test_column_types(ashlar):
    columns = {
        "agent": (["007", "12"], ["007", "12"]),
        "contact": (["+4930123456", "4930123457"], ["+4930123456", "4930123457"]),
        "Phone No": (["4155550100", "4155550101"], ["4155550100", "4155550101"]),
        "zip": (["94110", "10115"], ["94110", "10115"]),
        "order": (["1234567890123456789", "5"], ["1234567890123456789", "5"]),
        "address": (["192.168.100.200", "110.120.130.140"], ["192.168.100.200", "110.120.130.140"]),
        "code": (["12E3", "14E1"], ["12E3", "14E1"]),
        "count": (["-3", ""], [-3, None]),
        "balance": (['"1,234.50"', "−2"], [1234.5, -2]),
        "ratio": (["1.234", "0"], [1.234, 0]),
        "active": (["TRUE", "false"], [True, False]),
        "day": (["13/02/2024", "2024-02-01"], ["2024-02-13", "2024-02-01"]),
    }
    rows = [",".join(cells[row] for cells, _ in columns.values()) for row in (0, 1)]
    load(ashlar, "\n".join([",".join(columns), *rows]), "--key", "order")
    assert list(stored(ashlar).items()) == [
        (key, {name: values[row] for name, (_, values) in columns.items()})
        for row, key in enumerate(columns["order"][1])]
    assert '"balance":1234.50' in ashlar("get", "1234567890123456789").out


def test_the_last_row_of_a_long_pipe_decides_the_type(ashlar):
    rows = "".join(f"{n},{n},{'x' * 3000}\n" for n in range(1000))
    ashlar("import", "-", stdin=f"id,code,filler\n{rows}1000,007,x\n")
    assert [ashlar("getpath", key, "$.code").out for key in (5, 1000)] == ['"5"\n', '"007"\n']


def test_a_word_among_numbers_is_refused_with_a_remedy(ashlar):
    content = "id,age,room\n1,30,1\n2,unknown,2\n3,50,3\n"
    message = refused(ashlar, content)
    assert 'line 3, "unknown"' in message and "--null" in message
    load(ashlar, content, "--null", "n/a,unknown", "--text", "room")
    assert [(row["age"], row["room"]) for row in stored(ashlar).values()] == [
        (30, "1"), (None, "2"), (50, "3")]


@pytest.mark.parametrize("amount, number", [
    ("$12.50", 12.5), ("12,5 €", 12.5), ("3 kg", 3), ("40%", 40), ("(2.25)", -2.25),
    ("2.25-", -2.25)])
def test_amounts_are_numbers(ashlar, amount, number):
    load(ashlar, f"id;n;street\na;{amount};12 Elm Row\n")
    assert stored(ashlar)["a"] == {"id": "a", "n": number, "street": "12 Elm Row"}


def test_mixed_decimal_marks_are_refused(ashlar):
    assert 'line 3, "2,5"' in refused(ashlar, "id;n\na;1.5\nb;2,5\n")


@pytest.mark.parametrize("content, as_point, as_comma", [
    ("id;n\na;1.234\n", 1.234, 1234), ("id;n\na;1,234\n", 1234, 1.234),
    ("id\tn\na\t1.234\nb\t950\n", 1.234, 1234),
    ('id,n\na,"1,234"\n', 1234, 1.234), ('id,n,list\na,1.234,"3,7"\n', 1.234, 1234)])
def test_an_ambiguous_number_needs_an_option(ashlar, content, as_point, as_comma):
    message = refused(ashlar, content)
    assert "line 2," in message and "--decimal" in message
    for mark, number in (("point", as_point), ("comma", as_comma)):
        load(ashlar, content, "--decimal", mark)
        assert stored(ashlar)["a"]["n"] == number


def test_another_column_settles_the_decimal_mark(ashlar):
    load(ashlar, "id;stock;price;mass\na;1.234;1\u00a0234,5;1,234\n")
    assert stored(ashlar)["a"] == {"id": "a", "stock": 1234, "price": 1234.5, "mass": 1.234}


def test_no_column_is_lost_for_its_name(ashlar):
    assert '"a_2"' in load(ashlar, "id,a,a,\nk,1,2,3\n").err
    assert stored(ashlar)["k"] == {"id": "k", "a": 1, "a_2": 2, "column_4": 3}


def test_short_rows_get_nulls(ashlar):
    load(ashlar, "id,a,b\n1,x,y\n2,x\n")
    assert stored(ashlar)["2"] == {"id": 2, "a": "x", "b": None}


@pytest.mark.parametrize("row, words", [
    ("3,a,1,5", "4 cells, but the header has 3"), ('3,"open,1', "not closed"),
    (",a,1", 'the key column "id" is empty'), ("(2 rows)", "is not a row of 3 cells"),
    ("Total,,12.75", "looks like totals")])
def test_a_bad_row_stores_nothing_unless_it_is_skipped(ashlar, row, words):
    content = f"id,name,price\n1,bolt,0.25\n{row}\n2,nut,12.5\n"
    message = refused(ashlar, content)
    assert "input, line 3, " in message and words in message
    assert "1 bad line" in load(ashlar, content, "--skip-bad", code=1).err
    assert stored(ashlar) == PARTS


def test_an_unclosed_quote_does_not_take_all_memory(ashlar):
    content = b'id,a\n1,x\n2,"' + b"y" * (65 << 20)
    assert "line 3, the row has more than 64 MiB" in load(ashlar, content, code=3).err


@pytest.mark.parametrize("content, options", [
    ("Customers, March 2024\nid,name\n1,Ann\n2,Bo\n", []),
    ("Customers, March 2024\r\n,\r\nid,name\r\n1,Ann\r\n2,Bo\r\n", []),
    ("Report;Customers\nYear;2024\n\nid;name\n1;Ann\n2;Bo\n", ["--number"]),
])
def test_a_title_as_wide_as_the_table(ashlar, content, options):
    assert "is the header" in load(ashlar, content, *options).err
    assert stored(ashlar) == {"1": {"id": 1, "name": "Ann"}, "2": {"id": 2, "name": "Bo"}}


@pytest.mark.parametrize("content", ["a,b\nx,id\ny,z\n", "a,b\n\nx,n/a\n\ny,2\n"])
def test_one_sign_of_a_header_is_not_enough(ashlar, content):
    load(ashlar, content, "--number")
    assert [document["a"] for document in stored(ashlar).values()] == ["x", "y"]


def test_notes_below_a_padded_table_are_bad_lines(ashlar):
    content = "id,name,age\n1,Ann,3\n,,\nSource: the shop,,\nPrinted in May,,\n"
    assert "line 4" in refused(ashlar, content)
    load(ashlar, content, "--skip-bad", code=1)
    assert stored(ashlar) == {"1": {"id": 1, "name": "Ann", "age": 3}}


def test_codes_keep_their_text(ashlar):
    names = ["phone_home", "Teléfono", "telefono", "Handy", "msisdn"]
    load(ashlar, f'id,{",".join(names)}\n="007"{",5550100123" * len(names)}\n')
    assert stored(ashlar) == {"007": {"id": "007", **dict.fromkeys(names, "5550100123")}}


def test_another_cell_settles_the_point_in_tsv(ashlar):
    load(ashlar, "id\tn\n1\t1.234\n2\t9.5\n")
    assert stored(ashlar)["1"]["n"] == 1.234


def test_a_column_with_a_dot_gets_a_note_on_how_to_query_it(ashlar):
    assert '$["address.city"]' in load(ashlar, "id,address.city\n1,Rome\n").err
    assert ashlar("count", 'where $["address.city"] = "Rome"').out == "1\n"


def test_unmarked_utf16_with_a_japanese_header_is_named(ashlar):
    content = "名前,id\nx,1\n".encode("utf-16-be")
    assert "--encoding utf-16le, utf-16be" in refused(ashlar, content)
    load(ashlar, content, "--encoding", "utf-16be")
    assert stored(ashlar) == {"1": {"名前": "x", "id": 1}}


def test_a_header_may_name_its_columns_by_dates(ashlar):
    load(ashlar, "id,2024-01-01,2024-01-02\nE1,09:00,10:00\nE2,08:30,09:00\n")
    assert stored(ashlar)["E2"]["2024-01-01"] == "08:30"
