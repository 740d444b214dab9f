"""Tables whose quotes, header or types are easy to misread get the right values or a refusal."""

import pytest
from imports import load, refused, stored


def warnings_of(done):
    return "\n".join(line for line in done.err.splitlines() if line.startswith("warning:"))


def load_column(ashlar, cells, *options, name="n"):
    """Returns the stored values of a column, and the warnings."""
    rows = "".join(f"k{at:04},{cell}\n" for at, cell in enumerate(cells))
    done = load(ashlar, f"id,{name}\n{rows}", *options)
    return [row[name] for row in stored(ashlar).values()], warnings_of(done)


@pytest.mark.parametrize("cells, values", [
    (["NA"] * 300 + ["2.5"], [None] * 300 + [2.5]),
    (["n/a", "#N/A", "NULL", "\\N", "None", "7"], [None] * 5 + [7]),
    (["TRUE", "NA"], [True, None]),
    (["NA", "ZA"], ["NA", "ZA"]),
    (["+0.5", "+4"], [0.5, 4]),
    (["+12000000", "-4"], [12000000, -4]),
    (["+3", "0"], [3, 0]),
    (["+15550100123", "+34 600 100 200"], ["+15550100123", "+34 600 100 200"]),
    (["73000000000000000", "12"], [73000000000000000, 12]),
    (["12345678901234567", "0.5"], [12345678901234567, 0.5]),
    (['"1.50"', '"2"'], [1.5, 2]),
    (["?"] * 300 + ["4"], [None] * 300 + [4]),
    (["12345678901234567", "8"], ["12345678901234567", "8"]),
    (["5", '"6,8"'], [5, 6.8]),
], ids=range(14))
def test_clear_columns_need_no_warning(ashlar, cells, values):
    assert load_column(ashlar, cells) == (values, "")


@pytest.mark.parametrize("cells, options, values", [
    (["none"] * 300 + ["4"] * 4, ["--null", "none"], [None] * 300 + [4] * 4),
    (["+1", "+44"], ["--numeric", "n"], [1, 44]),
    (["415 555 012"], ["--numeric", "n"], [415555012]),
    (["5", '"6,8"', '"1,2,3"'], ["--text", "n"], ["5", "6,8", "1,2,3"]),
], ids=range(4))
def test_doubtful_columns_are_refused_with_a_remedy(ashlar, cells, options, values):
    message = refused(ashlar, "id,n\n" + "".join(f"k{at},{n}\n" for at, n in enumerate(cells)))
    assert 'column "n"' in message and options[0] in message
    assert load_column(ashlar, cells, *options) == (values, "")


def test_numeric_takes_codes_and_refuses_words(ashlar):
    assert 'line 3, "x"' in refused(ashlar, "id,n\na,1\nb,x\n", "--numeric", "n")
    assert "no column" in refused(ashlar, "id,n\na,1\n", "--numeric", "m")
    assert load_column(ashlar, ["007", "00", "5.", "2E3"], "--numeric", "zip", name="zip") == (
        [7, 0, 5, 2000], "")


def test_quotes_mean_text_where_numbers_are_bare(ashlar):
    load(ashlar, '"id","tag","flag","land","n","sum"\n"a","1.20","true","NA",1,"1,200.5"\n'
                 '"b",NA,"false",NA,NA,"3,000.5"\n')
    assert [list(row.values()) for row in stored(ashlar).values()] == [
        ["a", "1.20", "true", "NA", 1, 1200.5], ["b", None, "false", None, None, 3000.5]]


@pytest.mark.parametrize("end", ["\n", "\r\n"])
def test_stray_quotes_in_tsv_join_no_rows(ashlar, end):
    content = 'id\tpart\tn\na\t"big\t1\nb\tnut\t2\nc\tpipe 3"\t3\nd\t"two\nlines"\t4\n'
    assert not warnings_of(load(ashlar, content.replace("\n", end)))
    assert [(row["part"], row["n"]) for row in stored(ashlar).values()] == [
        ('"big', 1), ("nut", 2), ('pipe 3"', 3), ("two\nlines", 4)]
    assert "2 entries checked" in load(ashlar, content, "--quoting", "standard", "--check").err


@pytest.mark.parametrize("content", [
    'id,part\na,"big\nb,3"\n', 'id\tpart\tn\na\t"big\nb\t3"\t1\n'])
def test_other_quotes_that_may_join_rows_are_refused(ashlar, content):
    assert "line 2, a quote joins" in refused(ashlar, content)
    load(ashlar, content, "--quoting", "none")
    assert [row["part"] for row in stored(ashlar).values()] == ['"big', '3"']


@pytest.mark.parametrize("content, first", [
    (",,leaf\nx,elm,oval\ny,oak,lobed\n", {"column_1": "x", "column_2": "elm", "leaf": "oval"}),
    ("a,,,n\nx,y,z,1\nu,v,w,2\n", {"a": "x", "column_2": "y", "column_3": "z", "n": 1}),
    ('"a"\t"n"\n"1"\t"x"\t5\n"2"\t"y"\t6\n', {"column_1": "1", "a": "x", "n": 5}),
    (",,Survey\na,b,n\nx,y,1\nu,v,2\n", {"a": "x", "b": "y", "n": 1}),
], ids=["pandas", "gaps", "R", "title"])
def test_headers_with_unnamed_columns(ashlar, content, first):
    load(ashlar, content)
    rows = stored(ashlar)
    assert len(rows) == 2 and rows["1"] == first


@pytest.mark.parametrize("first, second", [
    ("-4,50", "12,90"), ("1.204,50", "3"), ("03.01.2025", "14.01.2025"), ("9:30", "11:05"),
    ("2025-01-03T09:30:00Z", "2025-01-04T10:00:00Z"), ("3 Jan 2025", "14 Feb 2025"),
    ("$4.50", "$18"), ("007", "012"), ("+3", "-1"), ("1987", "2001"), ("TRUE", "false"),
    ("a@b.example", "c@d.example"), ("INV-9", "INV-10"), ("+34 600 100", "(555) 010-0123"),
    ("65a1f0c2e4b0a1b2c3d4e5f6", "65a1f0c2e4b0a1b2c3d4ffff"), ("ID;273", "NO;5"),
    ("9:30;NaN", "9:45;2"),
])
def test_a_first_row_like_the_others_is_no_header(ashlar, first, second):
    content = f"elm;{first}\noak;{second}\n"
    assert "--columns" in refused(ashlar, content)
    assert "--columns" in refused(ashlar, content, "--number")
    load(ashlar, content, "--columns", "a,b,c")
    assert len(stored(ashlar)) == 2


@pytest.mark.parametrize("options", [[], ["--number"]])
@pytest.mark.parametrize("content", [
    ",land,code\n0,Indonesia,ID\n1,Norway,NO\n", ",land,code\n0,Indonesia,ID\n",
    ",code\nx,key\ny,door\n", ",,code\nx,y,id\nu,v,en\n", "land,code\nIdaho,ID\nOhio,OH\n",
    "land,code,n\nIndonesia,ID,NA\nNorway,NO,5\n", "code,,n\nID,x,273\nNO,y,5\n",
    '"land","code"\n"1","Indonesia","ID"\n"2","Norway","NO"\n',
    "code,2020-01-22,2020-01-23\nx,1,2\n", "code,2019,2020\nx,1,2\n", "code,25%\nx,1\n",
    "id,code,1,2\na,x,5,6\n", "ID,code\nUS,x\nNO,y\n", "code,q1,q2\nx,a1,b2\n",
    "code,user1,user2\nx,user7,user9\n", ",land,code\nfirst,Indonesia,ID\n1,Norway,NO\n",
])
def test_the_first_line_stays_the_header(ashlar, content, options):
    load(ashlar, content, *options)
    assert ["code" in row for row in stored(ashlar).values()] == [True] * (content.count("\n") - 1)


def test_a_table_of_words_says_how_to_keep_its_first_row(ashlar):
    assert "--columns" in refused(ashlar, "elm,oval\noak,lobed\nbeech,oval\n")
    assert "--columns" in refused(ashlar, "Ione,Rome\nTamsin,Cork\n")
    assert "--columns" in load(ashlar, "elm,oval\noak,lobed\n").err
    load(ashlar, "Employee,Manager\nIone,Basil\nTamsin,Wren\n")
    load(ashlar, "Name,Home\nIone,Rome\nTamsin,Cork\n")


def test_a_header_that_may_be_data_is_refused(ashlar):
    assert "--header 2" in refused(ashlar, "tree,,\nelm,a,b\noak,c,d\n")
    load(ashlar, "tree,,\nelm,a,b\noak,c,d\n", "--header", "2")


def test_import_and_queries_show_how_to_write_a_name_with_a_space(ashlar):
    field = '$["Net Mass"]'
    assert field in load(ashlar, "id,Net Mass\na,1\nb,3\n").err
    for query in ('where "Net Mass" > 2', "where id = 1 or `Net Mass` > 2", "where [Net Mass] > 2",
                  "where Net Mass > 2", 'order by "Net Mass"'):
        assert field in ashlar("find", "", query, code=2).err
    assert ashlar("count", f"where {field} > 2").out == "1\n"
