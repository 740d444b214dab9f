package main

import (
	"net"
	"strings"
	"time"
)

const maximumChunksInFlight = 4096

// Copies one direction of a connection. Every chunk arrives after the delay.
func copyDelayed(to, from net.Conn, delay time.Duration) {
	type chunk struct {
		due   time.Time
		bytes []byte
	}
	inFlight := make(chan chunk, maximumChunksInFlight)
	go func() {
		defer to.Close()
		for each := range inFlight {
			time.Sleep(time.Until(each.due))
			if _, err := to.Write(each.bytes); err != nil {
				from.Close()
			}
		}
	}()
	defer close(inFlight)
	for buffer := make([]byte, 1<<16); ; {
		count, err := from.Read(buffer)
		if err != nil {
			return
		}
		inFlight <- chunk{time.Now().Add(delay), append([]byte(nil), buffer[:count]...)}
	}
}

// Runs a proxy for each LISTENADDRESS=TARGETADDRESS until the process is killed.
func runProxies(roundTrip time.Duration, links []string) {
	inParallel(len(links), func(i int) {
		address, target, _ := strings.Cut(links[i], "=")
		listener, err := net.Listen("tcp", address)
		check(err)
		for {
			near, err := listener.Accept()
			check(err)
			far, err := net.Dial("tcp", target)
			if err != nil {
				near.Close() // the node has not started yet
				continue
			}
			go copyDelayed(far, near, roundTrip/2)
			go copyDelayed(near, far, roundTrip/2)
		}
	})
}
