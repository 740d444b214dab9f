package main

import (
	"fmt"
	"log"
	"math/rand"
	"strconv"
	"sync/atomic"
	"time"
)

func randomSet() string {
	return command("SET", "key:"+strconv.Itoa(rand.Intn(1_000_000)), "value")
}

// book sends what the library's transact does. It returns false after a conflict.
func (g gatewayBank) book(room string) bool {
	document := `{"room": ` + room + `}`
	g.pipeline(command("ASH.BEGIN", "DEFERRED"))
	if len(g.pipeline(command("ASH.FIND", "booking:", document, "LIMIT", "1"))) > 1 {
		log.Fatal("a free room is booked")
	}
	g.pipeline(command("SET", "booking:"+room, document))
	return g.pipeline("ASH.COMMIT") != nil
}

// crowd runs "bookings", "sets", "counters" or "counter". Any error reply ends it.
func crowd(way string, clients, seconds int, addresses []string) {
	counter := fmt.Sprint("counter:", time.Now().UnixNano())
	room := time.Now().UnixMicro()
	var increments int64
	measure(clients, seconds, func(client int) func() {
		own := connectBank("ashlar", way, addresses[client%len(addresses)]).(gatewayBank)
		return func() {
			switch way {
			case "bookings":
				for next := fmt.Sprint(atomic.AddInt64(&room, 1)); !own.book(next); {
					atomic.AddInt64(&conflicts, 1)
				}
			case "sets":
				sets := make([]string, 10)
				for i := range sets {
					sets[i] = randomSet()
				}
				own.pipeline(sets...)
			case "counters":
				own.pipeline(randomSet(), command("INCR", fmt.Sprint(counter, ":", client)))
			default:
				own.pipeline(randomSet(), command("INCR", counter))
				atomic.AddInt64(&increments, 1)
			}
		}
	})
	if way == "counter" {
		stored := connectBank("ashlar", way, addresses[0]).balances([]string{counter})[0]
		if stored != fmt.Sprint(increments) {
			log.Fatalf("the counter is %s after %d increments", stored, increments)
		}
	}
}
