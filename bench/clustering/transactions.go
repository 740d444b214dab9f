package main

import (
	"bytes"
	"log"
	"strconv"
)

// Returns a function that increments a counter in one transaction, and checks the new value. Each
// command waits for its reply.
func prepareTransactions(db *ashlar, key string, isInteractive bool) func() {
	call := func(command string) string {
		reply, err := db.call(bytes.Fields([]byte(command))...)
		check(err)
		return string(reply)
	}
	call("SET " + key + " 0")
	count := 0
	return func() {
		var value string
		if isInteractive {
			call("ASH.BEGIN")
			value = call("INCR " + key)
			call("ASH.COMMIT")
		} else {
			call("MULTI")
			call("INCR " + key)
			value = call("EXEC")
		}
		if count++; value != strconv.Itoa(count) {
			log.Fatalf("transaction %d of a client read %q", count, value)
		}
	}
}
