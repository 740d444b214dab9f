#!/usr/bin/env bash
# Runs the program as scripts do: every command, exit codes, pipes, bad input.
# usage: program_test.sh PROGRAM MAN-PAGE
set -u
program=$(realpath "$1")
manual=$(realpath "$2")
completion=$(dirname "$(realpath "$0")")/completion/ashlar.bash
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
cd "$work" || exit 1
failures=0

# expect NAME EXIT-CODE STDOUT command…: the command ends so and prints exactly that.
expect() {
  local name=$1 code=$2 output=$3 got status
  shift 3
  got=$("$@" 2>errors)
  status=$?
  if [[ $status != "$code" || $got != "$output" ]]; then
    printf 'FAILED %s\n  exit code %s, expected %s\n  stdout: %q\n  expected: %q\n  stderr: %s\n' \
      "$name" "$status" "$code" "$got" "$output" "$(cat errors)"
    failures=$((failures + 1))
  fi
}

# complains TEXT: the last expected command said TEXT on standard error.
complains() {
  if ! grep -qF -- "$1" errors; then
    printf 'FAILED to say: %s\n  stderr: %s\n' "$1" "$(cat errors)"
    failures=$((failures + 1))
  fi
}

# omits TEXT: it did not.
omits() {
  if grep -F -- "$1" errors; then
    printf 'FAILED to leave out: %q\n' "$1"
    failures=$((failures + 1))
  fi
}

# silent: the last expected command wrote nothing on standard error.
silent() {
  if [[ -s errors ]]; then
    printf 'FAILED to be silent: %s\n' "$(cat errors)"
    failures=$((failures + 1))
  fi
}

db() { "$program" db "$@"; }
script() { printf '%s\n' "$@" | "$program" db; }

# --- One key
expect 'set stores' 0 '' db set user:1 '{"name": "Alice", "age": 30}'
silent
expect 'get prints compact JSON' 0 '{"name":"Alice","age":30}' db get user:1
expect 'get --json prints a line that import reads' 0 '{"key": "user:1", "value": {"name":"Alice","age":30}}' db get user:1 --json
expect 'what is nearly JSON is text' 0 '' db set nearly '{"name": "Bob",}'
complains 'no JSON: column 16: '
expect 'stored as it was typed' 0 '{"name": "Bob",}' db get nearly
expect 'a number that no double holds is JSON' 0 '' db set large '{"n": 1e400}'
silent
expect 'setpath takes one' 0 '' db setpath large list '[-1e400]'
expect 'and find shows them' 0 '{"key": "large", "value": {"n":1e400,"list":[-1e400]}}' \
  db find large
expect 'cas warns of it too' 0 true db cas nearly '{"name": "Bob",}' '{"name" "Bob"}'
complains 'no JSON: column 13: '
expect 'a name twice is no document' 0 '' db set nearly '{"a":1,"a":2}'
complains 'queries cannot read it: '
db del nearly large >/dev/null
expect 'a missing key is exit code 1' 1 '' db get user:2
complains 'not found: user:2'
expect 'errors can be JSON' 1 '' db get user:2 --json
complains '"code": "not found"'
expect 'exists says yes' 0 true db exists user:1
expect 'exists says no' 1 false db exists user:2
expect 'text is stored as it is' 0 '' db set text '  1 '
expect 'text comes back as it is' 0 '  1 ' db get text
expect 'escapes make bytes' 0 '' db set 'a\x00b' 'c\\d'
expect 'escapes find bytes' 0 'c\d' db get 'a\x00b'
expect 'keys are escaped in lists' 0 'a\x00b' db keys a
printf 'from a\nfile' >value
expect 'a file can be a value' 0 '' db set file @value
expect 'and comes back exactly' 0 $'from a\nfile' db get file --raw
expect 'a missing file is an error' 1 '' db set file @nothing
expect 'two @ are one' 0 '' db set at @@value
expect 'and no file' 0 '@value' db get at
expect 'del counts what was there' 0 '2 deleted' db del file at nothing
expect 'a deleted key is gone' 1 '' db get file
db set twice 1
expect 'and counts each key once' 0 '1 deleted' db del twice twice
expect 'an empty key is refused' 2 '' db set '' 1
"$program" quoted set '\x22\x5c' 1
"$program" quoted set '"\\' 2
expect 'a key is deleted by what keys prints' 0 '\x22\\\\' \
  sh -c "'$program' quoted del \"\$('$program' quoted keys | head -1)\" >&2; '$program' quoted keys"
expect 'increment begins at 0' 0 5 db increment n 5
expect 'increment goes down' 0 3 db increment n -2
expect 'increment needs a number' 2 '' db increment text
expect 'cas with the wrong value' 1 false db cas n 4 9
expect 'cas with the right value' 0 true db cas n 3 9
expect 'cas on an absent key' 0 true db cas new --absent 1
expect 'cas on an absent key that is there' 1 false db cas new --absent 2
expect 'cas that deletes' 0 true db cas new 1 --delete
expect 'cas deleted' 1 false db exists new
expect 'a key may begin with dashes' 0 '' db set -- --key --value
expect 'and be read' 0 '--value' db get -- --key
db del -- --key text 'a\x00b' n user:1 >/dev/null

# --- Many keys
for i in 1 2 3 4; do db set "k$i" "$i"; done
db set other 0
expect 'keys by prefix' 0 $'k1\nk2\nk3\nk4' db keys k
expect 'keys, none' 1 '' db keys z
expect 'range is half open' 0 $'k1\t1\nk2\t2' db range k1 k3
expect 'range without an end' 0 $'k4\t4\nother\t0' db range k4
expect 'range reversed and limited' 0 $'k3\t3\nk2\t2' db range k1 k4 --reverse --limit 2
expect 'prefix' 0 $'k1\t1' db prefix k --limit=1
expect 'prefix as JSON' 0 '{"key": "k1", "value": 1}' db prefix k1 --json
expect 'count by prefix' 0 4 db count k
expect 'count all' 0 5 db count
expect 'count some of them' 0 2 db count limit 2
expect 'count the rest' 0 1 db count k skip 3
expect 'delrange' 0 '' db delrange k2 k4
expect 'delrange deleted' 0 $'k1\nk4\nother' db keys
expect 'a range the wrong way round' 2 '' db delrange z a

# --- Time to live
expect 'a key for ever' 0 'never expires' db ttl k1
expect 'ttl of nothing' 1 '' db ttl nothing
expect 'expire' 0 '' db expire k1 1h
expect 'persist' 0 '' db persist k1
expect 'ttl as JSON' 0 '{"ttl_ms": null}' db ttl k1 --json
expect 'expire in the past' 0 '' db expire k1 2001-01-01
expect 'has expired' 1 '' db get k1
expect 'set with a ttl' 0 '' db set short 1 --ttl 50ms
sleep 0.1
expect 'it is gone' 1 false db exists short
expect 'a bad ttl' 2 '' db set k 1 --ttl soon

# --- Import and export
rm -rf db
cat >lines <<'LINES'
{"key": "json", "value": {"a": [1.10, 12345678901234567890123]}}

{"key": "text", "value_text": "plain"}
{"key_base64": "AP8=", "value_base64": "/wA="}
{"key": "late", "value": 1, "expires_at_ms": 4000000000000}
{"key": "gone", "value": 1, "expires_at_ms": 1}
LINES
expect 'import' 0 '{"imported": 4, "expired": 1, "bad": 0}' db import lines --json
silent
expect 'numbers keep their digits' 0 '{"a":[1.10,12345678901234567890123]}' db get json
expect 'text has no quotes' 0 plain db get text
expect 'export' 0 '' db export out
expect 'export leaves nothing beside' 0 out ls -d out*
"$program" copy import out 2>/dev/null
expect 'export and import are inverse' 0 "$("$program" db export --prefix t; "$program" db count)" \
  sh -c "'$program' copy export --prefix t; '$program' copy count"
mkfifo pipe
expect 'export into a pipe' 0 4 sh -c "grep -c key <pipe & '$program' db export pipe 2>notes; wait"
expect 'which is still one' 0 '' test -p pipe
ln -s behind link
expect 'export through a link' 0 '' db export link
expect 'to what it leads to' 0 '' cmp link out
expect 'which is still there' 0 behind readlink link
chmod 600 behind
ln -s precious behind.part
echo kept >precious
expect 'export over a private file' 0 '' db export behind
expect 'which stays private' 0 600 stat -c %a behind
expect 'and touches no other' 0 kept cat precious
mkdir -p real/deep
ln -s real/deep short
ln -s ../above real/deep/latest
expect 'export through a link that leads up' 0 '' db export short/latest
expect 'from where that is' 0 '' cmp real/above out
expect 'export to standard output by its name' 0 $'first\n4' \
  sh -c "(echo first; '$program' db export /dev/stdout 2>notes) >all; head -1 all; grep -c key all"
script begin 'del json' 'set new 1' 'export within' rollback 2>errors
expect 'export within a transaction' 0 $'late\nnew\ntext' sh -c \
  "sed -n 's/.*\"key\": \"\([a-z]*\)\".*/\1/p' within"
printf '{"key": "%s", "value": 1, "expires_at_ms": %s}\n' far 253402300799000 \
  farther 7000000500000000000 | "$program" far import - 2>errors
expect 'a late expiry survives' 0 $'2534023\n7000000' sh -c \
  "'$program' far export | '$program' far2 import - 2>notes;
   '$program' far2 export | sed -n 's/.*_ms\": \([0-9]\{7\}\).*/\1/p'"
seq 2000 | awk '{ printf "{\"key\": \"e%04d\", \"value\": 1, \"expires_at_ms\": 400000000%04d}\n", $1, $1 }' >exact
"$program" exactly import exact 2>errors
expect 'expiry times are exact' 0 "$(cat exact)" "$program" exactly export
printf '%s\n' '{"key": "half", "value": {"p":19.90,"s":"\ud83d","\udc00":1e2}}' \
  '{"key": "twice", "value": {"p":1,"p":2}}' >odd
expect 'import refuses a name that stands twice' 2 '' "$program" oddly import odd
complains 'line 2, queries could not read the value'
expect 'import takes a lone surrogate' 0 '' "$program" oddly import odd --format entries
expect 'and export gives it back' 0 "$(head -1 odd)" "$program" oddly export --prefix half
expect 'CSV shows numbers as stored' 0 $'key,p,s\r\nhalf,19.90,\\ud83d\r' \
  "$program" oddly find where p exists select p, s --format csv
expect 'and so does a table' 0 1 sh -c "'$program' oddly find --format table | grep -c '19.90.*1e2'"
{ printf '{"key": "z", "value": {"id": 7, "v": ['; yes 1, | head -n 4300000 | tr -d '\n'; echo '1]}}'; } >many_values
"$program" huge_array import many_values >/dev/null 2>&1
expect 'CSV parses only its columns' 0 $'key,id\r\nz,7\r' "$program" huge_array find z select id --format csv
echo 'a line of my own' >huge_array/20261229.log
expect "inspect knows a user's file" 0 1 sh -c "'$program' huge_array inspect | grep -c '20261229.log.*not a file of'"
expect 'bytes survive' 0 '{"key_base64": "AP8=", "value_base64": "/wA="}' "$program" copy get '\x00\xff' --json
"$program" copy ttl late --json >ttl
expect 'times of expiry survive' 0 ok sh -c "grep -q '[0-9]' ttl && echo ok"
printf '\xef\xbb\xbf{"key": "a", "value": 1}\n' >marked
expect 'a byte order mark is no part of the first line' 0 '{"imported": 1, "expired": 0, "bad": 0}' \
  "$program" import marked --check --json
expect 'import from a pipe' 0 '{"imported": 4, "expired": 1, "bad": 0}' \
  sh -c "'$program' piped import - --json <lines"
printf '{"key": "a", "value": 1}\n{"key": "b", "value": }\n{"key": "c", "value": 3}\n' >bad
expect 'a bad line ends the import' 2 '' "$program" partly import bad
complains 'bad, line 2, column 23:'
omits 'left out'
expect 'and nothing is stored' 1 '' test -e partly
expect 'bad lines can be left out' 1 '{"imported": 2, "expired": 0, "bad": 1}' \
  "$program" partly import bad --skip-bad --json
expect 'then the others are there' 0 $'a\nc' "$program" partly keys
expect 'check writes nothing' 2 '' "$program" checked import bad --check
expect 'nothing was written' 1 '' test -e checked
expect 'check needs no database' 0 '{"imported": 4, "expired": 1, "bad": 0}' \
  "$program" import lines --check --json
expect 'small batches' 0 '' "$program" small import lines --batch 1
complains '4 entries imported'
omits $'\x1b'
omits $'\r'
for ((i = 0; i < 2000; i++)); do printf '{"key": "%d", "value_text": "%05000d"}\n' $i $i; done >large
expect 'large values and little memory' 0 '{"imported": 2000, "expired": 0, "bad": 0}' \
  "$program" --memory 32M little import large --json
"$program" indexed index create tags fields tags
tags=$(seq -s, 100)
for ((i = 0; i < 2000; i++)); do echo "{\"key\": \"$i\", \"value\": {\"tags\": [$tags]}}"; done >tagged
expect 'many index entries and little memory' 0 '{"imported": 2000, "expired": 0, "bad": 0}' \
  "$program" --memory 32M indexed import tagged --json
"$program" unique index create mail on u: fields mail unique
"$program" unique set u:0 '{"mail":"a"}'
for entry in 1x 2y 3a 4z 5y; do
  echo "{\"key\": \"u:$entry\", \"value\": {\"mail\": \"${entry:1}\"}}"
done >mails
expect 'a duplicate ends the import' 14 '' "$program" unique import mails
complains 'mails, line 3, '
expect 'what stood before it is there, too' 0 $'u:0\nu:1x\nu:2y' "$program" unique keys
expect 'duplicates can be left out' 1 '{"imported": 3, "expired": 0, "bad": 2}' \
  "$program" unique import mails --skip-bad --json
complains 'mails, line 5, '
expect 'then the entries behind them are there' 0 $'u:0\nu:1x\nu:2y\nu:4z' "$program" unique keys
expect 'a missing file' 1 '' db import nothing
expect 'a batch of nothing' 2 '' db import lines --batch 0

# --- Scripts
rm -rf db
expect 'lines of a pipe are commands' 0 $'{"a":[1,2]}\n3' \
  script 'set "my key" {"a": [1, 2]}' '# a comment' '' 'get "my key"' 'set n 2' 'increment n'
expect 'a no does not end a script' 0 0 script 'get nothing' 'count z'
expect 'an error does' 2 '' script 'nonsense' 'count'
complains 'line 1: there is no command'
expect 'a missing file does, too' 2 '' script begin 'delrange a ""' 'import nothing' commit
complains 'line 3'
expect 'exit ends it' 0 '' script 'exit' 'count'
expect 'and so does quit' 0 '' script 'quit' 'count'
expect 'an open quote' 2 '' script 'get "a'
expect 'a slip in JSON is refused' 2 '' script 'set n {"name":"Alice","age":31,}'
complains 'line 1: column 32: '
expect 'and leaves what was there' 0 3 db get n
expect 'as text it can be quoted' 0 '{a b}' script "set braces '{a b}'" 'get braces'

# answer COMMAND: the number that the running program `peer` prints then.
answer() {
  echo "$1" >&"${peer[1]}"
  while read -r -t 60 said <&"${peer[0]}" && [[ ! ${said%$'\r'} =~ ^[0-9]+$ ]]; do :; done
  echo "${said%$'\r'}"
}
"$program" shared set n 1
coproc peer { "$program" shared; }
expect 'a script that has only read' 0 1 answer 'get n'
expect 'lets others write' 0 '' "$program" shared set n 2
expect 'and still sees its moment' 0 1 answer 'get n'
expect 'until it writes itself' 0 3 answer 'increment n'
expect 'when others have to wait' 5 '' "$program" shared set n 9
echo exit >&"${peer[1]}"
wait
# On a terminal of its own, with a history of its own.
shell() { HOME=$work XDG_STATE_HOME='' command script -qec "'$program' $1" /dev/null; }
coproc peer { shell shared; }
expect 'a shell that has only read' 0 1 answer count
expect 'lets others write, too' 0 '' "$program" shared set m 1
expect 'and sees it' 0 2 answer count
echo 'begin --read-only' >&"${peer[1]}"
expect 'a read-only transaction' 0 2 answer count
expect 'lets them as well' 0 '' "$program" shared set l 1
expect 'and keeps its moment' 0 2 answer count
printf 'keys\nexit\n' | shell shared >second
echo exit >&"${peer[1]}"
wait
expect 'the history has the lines of both shells' 0 1 grep -c '^keys' .ashlar_history
# soon command…: it succeeds within a few seconds.
soon() {
  for ((i = 0; i < 100; i++)); do
    "$@" >/dev/null 2>&1 && return
    sleep 0.05
  done
  return 1
}
coproc peer { shell shared; }
expect 'a shell that has written' 0 4 answer 'increment n'
expect 'takes JSON of several lines' 0 4 answer $'set doc {\n  "a": 1\n}\ncount'
writer=$(tr -dc 0-9 <shared/LOCK)
# The sequence that clears the old line ends in J.
resized_within_line() {
  printf 'increment ' >&"${peer[1]}"
  kill -WINCH "$writer"
  read -r -t 10 -d J <&"${peer[0]}" && answer n
}
expect 'draws its line anew where the terminal has another size' 0 5 resized_within_line
expect 'keeps each line in the history at once' 0 1 grep -c '^set.*doc' .ashlar_history
expect 'shares the folder with a command' 0 6 "$program" shared increment n
expect 'and goes on after it' 0 7 answer 'increment n'
kill "$writer"
expect 'ends at SIGTERM and lets others write' 0 '' soon "$program" shared set m 2
wait
coproc peer { shell unwritten; }
echo exit >&"${peer[1]}"
wait
expect 'a shell in which nothing is written makes no database' 2 '' ls -d unwritten
"$program" controls set k $'{"a":"\x7f\xc2\x9b"}'
for command in 'get k' 'get k --json' 'find --format jsonl' 'range k' 'range k --json'; do
  expect "$command shows no control characters" 0 1 \
    sh -c "HOME=$work script -qec '$program controls $command' /dev/null | grep -c 'u007f.u009b'"
done
expect 'nor does CSV' 0 1 sh -c \
  "HOME=$work script -qec '$program controls find select a --format csv' /dev/null | grep -c x7f"

# --- Transactions
expect 'a commit keeps its writes' 0 $'5\n5' script begin 'set t 5' 'get t' commit 'get t'
expect 'a rollback forgets them' 0 $'6\n5' script begin 'set t 6' 'get t' rollback 'get t'
expect 'a savepoint keeps what came before' 0 $'5\n1' \
  script begin 'set s 1' 'savepoint one' 'set t 9' 'rollback one' 'get t' commit 'get s'
expect 'an unknown savepoint' 2 '' script begin 'rollback nowhere'
complains "no savepoint 'nowhere'"
expect 'so does leaving, and a script fails then' 2 '' script begin 'set t 7'
complains 'ends without commit'
complains 'rolled back'
expect 'also if it leaves by itself' 2 '' script begin 'set t 7' exit
expect 'but not if it could not write' 0 5 script 'begin --read-only' 'get t'
expect 'and an error' 2 '' script begin 'set t 7' nonsense
expect 'nothing was written' 0 5 db get t
expect 'a second begin' 2 '' script begin begin
expect 'commit without begin' 2 '' script commit
expect 'rollback without begin' 2 '' script rollback
expect 'a read-only transaction' 2 5 script 'begin --read-only' 'get t' 'set t 8'
expect 'all are, of a database opened so' 2 5 \
  sh -c "printf 'begin\nget t\nset t 8\ncommit\n' | '$program' --read-only db"
complains 'line 3: '

# --- Documents
rm -rf db
for i in 1 2 3 4 5 6; do
  city=Rome
  ((i % 2)) && city=Paris
  echo "set user:$i {\"name\": \"N $i\", \"age\": $((20 + i * 5)), \"city\": \"$city\", \"tags\": [\"all\", \"t$i\"]}"
done | "$program" db
expect 'find prints lines that import reads' 0 '{"key": "user:6", "value": {"name":"N 6","age":50,"city":"Rome","tags":["all","t6"]}}' \
  db find user: 'where age > 30 and city = "Rome"' order by age desc limit 1
silent
expect 'find in the shell, quotes and all' 0 $'{"key": "user:1"}\n{"key": "user:2"}' \
  script 'find user: --keys where name = "N 1" or name matches /^n 2$/i limit 5'
expect 'a filter may be JSON' 0 '{"key": "user:5"}' \
  db find user: where '{"age": {"$gt": 40}, "city": "Paris"}' --keys
expect 'fields, as CSV' 0 $'key,name,tags\r\nuser:3,N 3,"[""all"",""t3""]"\r' \
  db find user: where 'age = 35' select name, tags --format csv
expect 'a table' 0 $'key     age  city\nuser:5   45  Paris\nuser:6   50  Rome' \
  db find user: where 'age >= 45' select age, city --format=table
expect 'a table of whole documents' 0 $'key     name  age  city\nuser:6  N 6    50  Rome' \
  db find user: where 'age >= 50' without tags --format table
expect 'nothing found is a no' 1 '' db find user: where 'age > 99'
expect 'a wrong filter' 2 '' db find user: where 'city = Rome'
complains $'city = Rome\n         ^'
expect 'a wrong clause' 2 '' db find user: limit ten
complains $'user: limit ten\n              ^'
expect 'a wrong format' 2 '' db find user: --format xml
expect 'a token' 0 '{"key": "user:2"}' db find user: order by age limit 1 skip 1 --keys --token
token=$(sed 's/^after //' errors)
expect 'goes on there' 0 '{"key": "user:3"}' db find user: order by age limit 1 after "$token" --keys
expect 'a token of another query' 2 '' db find user: order by city after "$token"
expect 'count' 0 2 db count user: where 'tags contains "t3" or age = 25'
expect 'count as JSON' 0 '{"count": 6}' db count user: where true --json
expect 'count of keys' 0 6 db count user:
expect 'count of few' 0 2 db count user: limit 2
expect 'distinct' 0 $'"Paris"\n"Rome"' db distinct user: city
expect 'distinct as CSV' 0 $'city\r\nRome\r' db distinct user: city where 'age = 30' --format csv
expect 'group' 0 $'{"city":"Paris","count":3,"mean":35.0}\n{"city":"Rome","count":3,"mean":40.0}' \
  db group user: by city compute count, avg age as mean
expect 'group as a table' 0 $'city   sum_age\nParis       45\nRome        90' \
  db group user: by city compute sum age where 'age > 35' --format table

expect 'an index' 0 'index by_age is ready: about 6 entries' \
  db index create by_age on user: fields '$.age' desc, city
silent
expect 'an index with properties' 0 ok sh -c \
  "'$program' db index create by_name on user: fields name unique sparse where 'age > 1' collation de >out && echo ok"
expect 'a name that is taken' 2 '' db index create by_age on user: fields age
expect 'a wrong index' 2 '' db index create bad on user: age
complains 'expected on, fields, unique'
expect 'index list' 0 ok sh -c \
  "'$program' db index list | grep -q '^by_name  user:   name  *unique, sparse, collation de, where age > 1 .* ready$' && echo ok"
expect 'index list as JSON' 0 2 sh -c "'$program' db index list --json | grep -c '\"state\": \"ready\"'"
expect 'a forced index' 0 ok sh -c \
  "'$program' db explain find user: where 'age > 30' plan index by_age | grep -q '^plan: index by_age' && echo ok"
expect 'a forced scan finds the same' 0 \
  "$("$program" db find user: where 'age > 30' order by age plan scan)" \
  db find user: where 'age > 30' order by age plan index by_age
expect 'explain as JSON' 0 ok sh -c \
  "'$program' db explain user: where 'age > 30' --json | grep -q '^{\"plan\":' && echo ok"
expect 'a plan that there is not' 2 '' db find user: plan index nothing
expect 'a duplicate' 14 '' db set user:7 '{"name": "N 1", "age": 9}'
complains 'user:1'
expect 'a unique index of what is not unique' 14 '' db index create by_city on user: fields city unique
complains 'index drop by_city'
expect 'index drop' 0 '' db index drop by_city
expect 'an index that there is not' 1 '' db index drop by_city
expect 'an index in the background' 0 ok sh -c \
  "printf 'index create later on user: fields tags --background\nindex drop later\n' | '$program' db >out && echo ok"
expect 'no index in a transaction' 2 '' script begin 'index create x on user: fields tags'
complains "can't be created or dropped within a transaction"

expect 'getpath' 0 '"t3"' db getpath user:3 '$.tags[1]'
expect 'getpath of nothing' 1 '' db getpath user:3 nothing
expect 'setpath' 0 '' db setpath user:3 '$.address.zip' '[1, 2]'
expect 'setpath made the object' 0 '{"zip":[1,2]}' db getpath user:3 address
expect 'setpath wants JSON' 2 '' db setpath user:3 name Tom
complains 'needs its quotes'
expect 'setpath wants a document' 1 '' db setpath user:99 name 1
expect 'delpath' 0 '' db delpath user:3 address
expect 'delpath removed it' 1 '' db getpath user:3 address

expect 'update' 0 '2 updated' \
  db update user: where 'age > 40' set '$.old = true, note.text = "x y"', unset tags, increment age by 2
expect 'update changed all of it' 0 '{"name":"N 6","age":52,"city":"Rome","old":true,"note":{"text":"x y"}}' \
  db get user:6
expect 'and the index' 0 '{"key": "user:6"}' db find user: where 'age = 52' plan index by_age --keys
expect 'an empty prefix is that of all keys' 0 '1 updated' \
  db update '' where 'age = 52' set 'name = "Ann Lee"'
expect 'quotes and blanks within a word stay' 0 1 db count '' where 'name = "Ann Lee"'
db update '' where 'age = 52' set 'name = "N 6"' >updated
db set typed '{"n": 7, "t": [0], "l": [{"p": 1}, {"p": 2}]}'
expect 'a column selects an element by position' 0 $'key,l.1.p\r\ntyped,2\r' \
  db find typed select l.1.p --format csv
expect 'update applies changes as typed' 0 '1 updated' db update typed where true \
  'set n = 0, increment n by 1, n by 2, unset t, l, append t 1, t 2, set y.2023 = 5'
expect 'and keeps every one' 0 '{"n":3,"t":[1,2],"y":{"2023":5}}' db get typed
expect 'getpath takes digits as a name' 0 5 db getpath typed y.2023
db del typed >deleted
expect 'update without where' 2 '' db update user: set 'a = 1'
expect 'update of nothing' 1 '0 updated' db update user: where 'age > 99' set 'a = 1'
expect 'update against a unique index' 14 '' db update user: where true set 'name = "same"'
expect 'changed nothing' 0 0 db count user: where 'name = "same"'
expect 'a transaction of changes' 0 $'6 updated\n6\n0' script begin \
  'update user: where true set q = 1' 'count user: where q = 1' rollback 'count user: where q = 1'
expect 'delete' 0 '1 deleted' db delete user: where 'age > 50'
expect 'delete without where' 2 '' db delete user:
expect 'delete as JSON' 1 '{"deleted": 0}' db delete user: where 'age > 50' --json
expect 'verify compares the indexes' 0 ok sh -c "'$program' db verify | grep -q 'all good' && echo ok"
expect 'the words of queries' 0 ok sh -c "'$program' help find --words | grep -qx limit && echo ok"

# --- Care
expect 'flush' 0 '' db flush
expect 'compact' 0 '' db compact
expect 'verify finds nothing' 0 ok sh -c "'$program' db verify | grep -q 'all good' && echo ok"
expect 'stats tell what only the log has' 0 1 \
  sh -c "'$program' small stats | grep -c '^  log  *[1-9].*, with 4 entries that no table has yet'"
expect 'and verify counts it' 0 1 sh -c "'$program' small verify --json | grep -c '\"entries\": 4,'"
expect 'stats for people' 0 ok sh -c "'$program' db stats | grep -q '^Memory' && echo ok"
expect 'stats for programs' 0 ok sh -c "'$program' db stats --json | grep -q '^{.*}$' && echo ok"
expect 'bench' 0 7 sh -c "'$program' db bench --entries 2000 --threads 2 --json | grep -c p99_ns"
expect 'bench leaves the log archive alone' 2 '' \
  sh -c "'$program' --log-archive benched db bench --entries 10 >&2 && ls benched"
expect 'bench needs no database' 0 7 sh -c "'$program' bench --entries 10 --json | grep -c p99_ns"
expect 'bench cleans up' 2 '' ls -d ashlar-bench-*
expect 'bench --here wants an empty database' 2 '' db bench --here --entries 10

# --- Simulation
for workload in kv batches transactions queue indexes; do
  expect "sim $workload" 0 1 sh -c "'$program' sim $workload --seed 7 --rounds 12 | grep -c '^$workload, seed 7: 12 rounds, .* all good$'"
done
expect 'sim repeats itself' 0 '' sh -c \
  "'$program' sim batches --seed 3 --rounds 9 --verbose >one && '$program' sim batches --seed 3 --rounds 9 --verbose >two && cmp one two"
expect 'sim tells of each round' 0 9 grep -c '^round ' one
expect 'sim --json' 0 1 sh -c "'$program' sim --rounds 2 --json | grep -c '\"rounds\":2,'"
expect 'sim knows its workloads' 2 '' "$program" sim nothing
complains 'no workload is named nothing'
expect 'sim leaves nothing behind' 2 '' ls sim

# --- Copies
rm -rf db
db set a 1
db set b 2
db flush
db set c 3
# Whether a running program may open as many files as the system allows.
takes_all_descriptors() {
  ulimit -Sn 100
  coproc "$program" db
  echo 'get a' >&"${COPROC[1]}"
  read -r <&"${COPROC[0]}"
  awk '/^Max open files/ { print ($4 == $5) }' "/proc/$COPROC_PID/limits"
}
expect 'a reader can keep many files' 0 1 takes_all_descriptors
expect 'checkpoint' 0 '' db checkpoint snap
expect 'a checkpoint is a database' 0 3 "$program" snap get c
expect 'a checkpoint replaces nothing' 2 '' db checkpoint snap
expect 'backup' 0 1 sh -c "'$program' db backup kept --json | grep -c '\"number\":1'"
db set d 4
expect 'a second backup' 0 1 sh -c "'$program' db backup kept --json | grep -c '\"number\":2'"
expect 'backups are listed' 0 2 sh -c "'$program' backups kept | grep -c '^00000[12]  20'"
expect 'and verified' 0 'all good' sh -c "'$program' backups kept --verify | tail -1"
mkdir unmounted
expect 'no backups are not all good' 1 '' "$program" backups unmounted --verify
expect 'restore' 0 '' sh -c "'$program' restore kept restored >/dev/null"
expect 'the latest is restored' 0 4 "$program" restored get d
expect 'restore of the first' 0 '' sh -c "'$program' restore kept first --backup 1 >/dev/null"
expect 'which knows nothing of later' 1 '' "$program" first get d
expect 'restore replaces nothing' 2 '' "$program" restore kept db
expect 'no backup is that old' 1 '' "$program" restore kept old --to @1000000000
shared=$(ls kept/shared/*.table | head -1)
printf 'X' | dd of="$shared" bs=1 seek=4110 conv=notrunc 2>errors
expect 'a damaged backup is found' 9 1 sh -c \
  "'$program' backups kept --verify >out; code=\$?; grep -c 'offset 0' out; exit \$code"
expect 'and not restored' 9 '' "$program" restore kept broken
expect 'nothing half is left' 2 '' ls -d broken broken.ashlar-partial
"$program" --log-archive kept2/log logged set a 1
"$program" --log-archive kept2/log logged backup kept2 >/dev/null
"$program" --log-archive kept2/log logged set a 2
for ((i = 0; i < 3; i++)); do "$program" --log-archive kept2/log logged flush; done
expect 'a database is no log archive' 2 '' "$program" --log-archive logged logged set a 3
expect 'of one database, it is not named' 1 0 sh -c "'$program' backups kept2 | grep -c 'of database'"
"$program" other set a 1
"$program" other backup kept2 >/dev/null
expect 'of several, each is' 0 2 sh -c "'$program' backups kept2 | grep -c 'of database'"
expect 'an archive of another database leads nowhere' 2 '' "$program" restore kept2 none --backup 2 --archive kept2/log
rm -r kept2/000002
expect 'restore with the archive' 0 '' sh -c "'$program' restore kept2 later --archive kept2/log >/dev/null"
expect 'brings the log along' 0 2 "$program" later get a
rm -rf db/CURRENT db/MANIFEST-*
expect 'repair saves everything without a manifest' 0 1 sh -c \
  "'$program' db repair repaired | grep -c 'Nothing was lost'"
expect 'and it is there' 0 $'1\n2\n3\n4' sh -c \
  "for k in a b c d; do '$program' repaired get \$k; done"
printf 'XXXX' | dd of="$(ls db/*.table | head -1)" bs=1 seek=4110 conv=notrunc 2>errors
expect 'repair says what is lost' 1 1 sh -c \
  "'$program' db repair repaired2 --json >out; code=\$?; grep -c '\"kind\":\"entries\"' out; exit \$code"
expect 'repair replaces nothing' 2 '' db repair repaired
expect 'repair of nothing' 1 '' "$program" nowhere repair repaired3

# --- Looking inside
rm -rf db
db set followed first
db flush
db set followed second --ttl 1h
head -c 5000 /dev/zero >zeros
db set large @zeros
db flush
db set followed third
inspected() { "$program" db inspect "$@" | grep -cF -- "$text"; }
text='the manifest in force is MANIFEST-'
expect 'inspect CURRENT' 0 1 inspected CURRENT
expect 'inspect the manifest' 0 ok sh -c \
  "'$program' db inspect \$(basename db/MANIFEST-*) | grep -q 'add .*table as .* keys \"followed\"' && echo ok"
text='operation set | key length 8 | key "followed" | value length 5 | value "third" | checksum '
expect 'inspect the log' 0 1 inspected "$(cd db && ls ./*.log | tail -1)"
text='magic 0xDB01, version 1, number of entries '
expect 'inspect a table' 0 1 inspected "$(cd db && ls ./*.table | head -1)"
expect 'inspect its entries' 0 1 sh -c \
  "for t in db/*.table; do '$program' inspect \$t --entries; done | grep -c 'set \"followed\".*value \"second\"'"
text='key "large", value of 5000 bytes'
expect 'inspect a value file' 0 1 inspected "$(cd db && ls ./*.values)"
text='0 commits that no segment holds yet'
expect 'inspect the ring' 0 1 inspected log.ring
text='names the manifest in force'
expect 'inspect lists the files' 0 1 inspected
# A merge in the background may drop the first version, but not the newest in tables.
expect 'where finds the key in the log' 0 1 \
  sh -c "'$program' db where followed | grep -c 'memtable and .*\.log, offset [0-9]*:.* value \"third\"'"
expect 'where finds the key in a table' 0 1 \
  sh -c "'$program' db where followed | grep -c '\.table (.*page 1, offset 4096: set \"second\", expires'"
db set '\xff\xffa' escaped
expect 'where finds a key that is stored in another form' 0 1 \
  sh -c "'$program' db where '\\xff\\xffa' | grep -c escaped"
expect 'where finds none' 1 "$("$program" db inspect CURRENT | grep -o 'MANIFEST.*')" \
  sh -c "'$program' db where nothing >out; code=\$?; grep -o '^MANIFEST-[0-9]*' out; exit \$code"
seq 1000 4999 | sed 's/.*/{"key": "k&", "value": "a value of some length, for many pages: &"}/' >many
found_in_table() { "$program" "$1" where "$2" | grep -cF '.table ('; }
for compression in none lz4; do
  "$program" "$compression" import many 2>errors
  "$program" --compression $compression "$compression" compact
  for key in k1000 k1500 k2999 k4999; do
    expect "where finds $key on its page, compression $compression" 0 1 found_in_table "$compression" $key
  done
done
expect 'inspect without a database' 0 1 sh -c "'$program' inspect db/LOCK | grep -c process"
expect 'other files are refused' 2 '' "$program" inspect /etc/passwd
table=$(ls db/*.table | head -1)
printf 'X' | dd of="$table" bs=1 seek=4110 conv=notrunc 2>errors
expect 'inspect names the damage' 9 ok sh -c \
  "'$program' inspect '$table' >out; code=\$?; grep -q '^DAMAGED.*offset 4096' out && echo ok; exit \$code"
expect 'verify finds the damage' 9 ok sh -c \
  "'$program' db verify >out; code=\$?; grep -q 'offset 4096' out && echo ok; exit \$code"
expect 'a damaged CURRENT' 9 '' sh -c "echo MANIFEST-000001 0 >db/CURRENT; '$program' db get followed"

# --- The program
rm -rf db
db set a 1
expect 'no database' 2 '' "$program"
expect 'a database that is not there' 13 '' "$program" nowhere get a
expect 'is not created by reading' 2 '' ls -d nowhere
expect 'nor with --no-create' 13 '' "$program" --no-create nowhere set a 1
expect 'nor created by a pipe' 13 '' sh -c "echo 'set a 1' | '$program' --no-create nowhere"

expect 'a script may read first' 0 $'1\n2' script 'get a' 'set a 2' 'get a'
expect 'a script is no value' 2 '' script 'set a @-'
expect 'nothing is left of a measurement' 0 '' \
  sh -c "'$program' db/ bench --entries 1000 | head -1 >&2; ls -d ashlar-bench* db/ashlar-bench* 2>&-; true"
expect 'read-only writes nothing, options first' 7 '' "$program" --read-only db set a 1
expect 'an unknown option' 2 '' "$program" --nothing db get a
complains 'unknown option --nothing'
expect 'an unknown option of a command' 2 '' db get a --nothing
complains 'usage: get KEY'
expect 'too few arguments' 2 '' db get
expect 'too many arguments' 2 '' db get a b
expect 'a bad size' 2 '' "$program" --memory lots db get a
expect 'a full disk is an error' 6 '' sh -c "'$program' db help >/dev/full"
expect 'also if not all of it waits to be written' 6 '' \
  sh -c "'$program' lz4 keys >/dev/full"
expect 'an export says so, too' 6 '' sh -c "'$program' lz4 export >/dev/full"
expect 'and says it once' 0 '' sh -c "[ \$('$program' lz4 export 2>&1 >/dev/full | wc -l) = 1 ]"
expect 'a message that cannot be written changes nothing' 0 1 \
  sh -c "'$program' db get nothing 2>/dev/full; echo \$?"
expect 'the version' 0 ok sh -c "'$program' --version | grep -q '^ashlar [0-9]' && echo ok"
expect 'help for each command' 0 '' sh -c \
  "for c in \$('$program' help --commands); do '$program' db \$c --help >/dev/null || echo \$c; done"
"$program" help --commands | sort >commands
sed -n 's/^\.It Ic \([a-z]*\).*/\1/p' "$manual" | sort >documented
expect 'the man page has every command' 0 '' diff commands documented
"$program" help --commands | while read -r command; do
  "$program" help --options "$command" | grep -vx -e --json -e --help | while read -r option; do
    sed -n "/^\.It Ic $command\b/,/^\.It Ic/p" "$manual" | grep -q -- "Fl Fl ${option#--}" ||
      echo "$command $option"
  done
done >undocumented
expect 'the man page has every option' 0 '' cat undocumented
expect 'and none within another' 1 '' grep ' Op .* Op ' "$manual"

# completed WORD…: what bash offers for the last word, one a line.
completed() {
  (
    ashlar() { "$program" "$@"; }
    source "$completion"
    COMP_WORDS=("$@") COMP_CWORD=$(($# - 1))
    _ashlar
    printf '%s\n' "${COMPREPLY[@]}"
  )
}
expect 'completion of a command' 0 verify completed ashlar db verif
expect 'completion behind an option' 0 verify completed ashlar --durability = process db verif
expect 'completion after --wait' 0 verify completed ashlar --wait 5s db verif
expect 'completion after a URL' 0 verify completed ashlar --user ann redis : //host : 6479 verif
expect 'completion of a format' 0 $'json\njsonl' completed ashlar db import --format j
expect 'completion of its value' 0 process completed ashlar --durability = pr
expect 'completion of any value' 0 $'disk\nprocess' completed ashlar --durability =

"$program" guarded set k v
"$program" guarded compact >/dev/null 2>&1
"$program" guarded backup guarded_backups >/dev/null 2>&1
"$program" neighbour set k v
ln -s guarded/CURRENT current_link
ln -s guarded guarded_link
ln guarded/CURRENT current_hard_link
sums=$(cksum guarded/* neighbour/*)
for target in guarded/* guarded/log.ring guarded/000999.table ./guarded/../guarded/CURRENT \
  current_link guarded_link/CURRENT current_hard_link neighbour/CURRENT guarded_backups/*/BACKUP \
  guarded_backups/shared/*.table; do
  expect "export refuses $target" 2 '' "$program" guarded export "$target"
  complains 'is reserved'
done
expect 'export refuses a bare name' 2 '' sh -c "cd guarded && '$program' . export CURRENT"
expect 'export refuses to append' 2 '' sh -c "'$program' guarded export >>guarded/CURRENT"
expect 'refused exports change nothing' 0 "$sums" cksum guarded/* neighbour/*
expect 'export beside the files of a database' 0 '' "$program" guarded export guarded/dump.jsonl
expect 'export to such a name elsewhere' 0 '' "$program" guarded export CURRENT

# Writes one key, and removes the folder once the key can be read.
script_that_loses_its_folder() {
  {
    echo 'set k v'
    for _ in {1..300}; do
      "$program" vanishing get k >/dev/null 2>&1 && break
      sleep 0.1
    done
    rm -r vanishing
  } | "$program" vanishing
}
script_that_loses_its_folder >/dev/null 2>&1
expect 'a script fails when its folder is removed' 0 '' test $? -gt 1

if ((failures > 0)); then
  echo "$failures failed"
  exit 1
fi
echo 'all passed'
