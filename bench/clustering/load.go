// The load generator of bench/cluster. It drives Ashlar and etcd alike: one request at a time on each
// connection, with values of 100 bytes. It prints its result as JSON.
//
//	load SYSTEM write|scatter|read|gather CONNECTIONS SECONDS ADDRESS=KEYPREFIX...
//	load SYSTEM failover PID ADDRESS=KEYPREFIX
//	load ashlar multi|begin CONNECTIONS SECONDS ADDRESS=KEYPREFIX...
//	load ashlar pipeline CLIENTS SECONDS ADDRESS=FIRSTSLOT-LASTSLOT...
//	load SYSTEM transfer WAY ACCOUNTS CONNECTIONS SECONDS ADDRESS...
//	load ashlar crowd WAY CLIENTS SECONDS ADDRESS...
//	load delay ROUNDTRIPMS LISTENADDRESS=TARGETADDRESS...
//
// The connections are spread over the addresses. "failover" kills the leader PID, and then writes
// through the given survivor until a write is acknowledged. For "scatter", "gather" and "pipeline",
// an ADDRESS may be a list of gateways with commas, of which each client uses one.
package main

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"log"
	"math/rand"
	"net"
	"os"
	"runtime/debug"
	"sort"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"time"
)

const (
	valueBytes        = 100
	keysPerConnection = 2000
	keysRead          = 20 // of each connection; they are written first
	usualTimeout      = 20 * time.Second
	// etcd does not answer a write that it has forwarded to a dead leader.
	failoverTimeout = 100 * time.Millisecond
)

type store interface {
	put(key string, value []byte) error
	get(key string) ([]byte, error)
}

type etcd struct {
	client  *etcdClient
	timeout time.Duration
}

func (e *etcd) put(key string, value []byte) error {
	limit, cancel := context.WithTimeout(context.Background(), e.timeout)
	defer cancel()
	_, err := e.client.Put(limit, key, string(value))
	return err
}

func (e *etcd) get(key string) ([]byte, error) {
	limit, cancel := context.WithTimeout(context.Background(), e.timeout)
	defer cancel()
	reply, err := e.client.Get(limit, key)
	if err != nil || len(reply.Kvs) == 0 {
		return nil, err
	}
	return reply.Kvs[0].Value, nil
}

// It follows MOVED, and returns to its first address after any other error.
type ashlar struct {
	home       string
	timeout    time.Duration
	connection net.Conn
	input      *bufio.Reader
	request    []byte
}

func (a *ashlar) put(key string, value []byte) error {
	_, err := a.call([]byte("SET"), []byte(key), value)
	return err
}

func (a *ashlar) get(key string) ([]byte, error) {
	return a.call([]byte("GET"), []byte(key))
}

func appendRequest(out []byte, words ...[]byte) []byte {
	out = append(strconv.AppendInt(append(out, '*'), int64(len(words)), 10), "\r\n"...)
	for _, word := range words {
		out = append(strconv.AppendInt(append(out, '$'), int64(len(word)), 10), "\r\n"...)
		out = append(append(out, word...), "\r\n"...)
	}
	return out
}

func (a *ashlar) call(words ...[]byte) ([]byte, error) {
	a.request = appendRequest(a.request[:0], words...)
	for address := a.home; ; {
		reply, err := a.exchange(address)
		if err == nil {
			return reply, nil
		}
		if a.connection != nil {
			a.connection.Close()
			a.connection = nil
		}
		if !strings.HasPrefix(err.Error(), "MOVED ") {
			return nil, err
		}
		address = strings.Fields(err.Error())[2]
	}
}

func (a *ashlar) exchange(address string) ([]byte, error) {
	if a.connection == nil {
		connection, err := net.DialTimeout("tcp", address, a.timeout)
		if err != nil {
			return nil, err
		}
		a.connection, a.input = connection, bufio.NewReader(connection)
	}
	a.connection.SetDeadline(time.Now().Add(a.timeout))
	if _, err := a.connection.Write(a.request); err != nil {
		return nil, err
	}
	line, err := a.input.ReadString('\n')
	if line == "*1\r\n" { // the reply of EXEC
		line, err = a.input.ReadString('\n')
	}
	if err != nil {
		return nil, err
	}
	text := strings.TrimSpace(line[1:])
	if line[0] == '-' {
		return nil, errors.New(text)
	}
	if line[0] == ':' {
		return []byte(text), nil
	}
	if line[0] != '$' || text == "-1" {
		return nil, nil
	}
	value := make([]byte, number(text)+2)
	_, err = io.ReadFull(a.input, value)
	return value[:len(value)-2], err
}

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

func number(text string) int {
	result, err := strconv.Atoi(text)
	check(err)
	return result
}

func open(system, target string, timeout time.Duration) (opened store, prefix string) {
	address, prefix, _ := strings.Cut(target, "=")
	if system == "ashlar" {
		return &ashlar{home: address, timeout: timeout}, prefix
	}
	client, err := etcdConnect(etcdConfig{Endpoints: []string{address}})
	check(err)
	return &etcd{client, timeout}, prefix
}

func cpuSeconds() float64 {
	var usage syscall.Rusage
	check(syscall.Getrusage(syscall.RUSAGE_SELF, &usage))
	return float64(usage.Utime.Nano()+usage.Stime.Nano()) / 1e9
}

// Writes the keys that will be read, and returns a function that sends one request.
func prepare(db store, prefix string, reads bool) func() {
	random := rand.New(rand.NewSource(rand.Int63()))
	value := make([]byte, valueBytes)
	random.Read(value)
	if !reads {
		check(db.put(prefix, value))
		return func() {
			random.Read(value)
			check(db.put(prefix+strconv.Itoa(random.Intn(keysPerConnection)), value))
		}
	}
	for i := 0; i < keysRead; i++ {
		check(db.put(prefix+strconv.Itoa(i), value))
	}
	return func() {
		found, err := db.get(prefix + strconv.Itoa(random.Intn(keysRead)))
		check(err)
		if !bytes.Equal(found, value) {
			log.Fatal("a read returned a wrong value")
		}
	}
}

func splitTarget(target string, client int) (address, rest string) {
	list, rest, _ := strings.Cut(target, "=")
	addresses := strings.Split(list, ",")
	return addresses[client%len(addresses)], rest
}

// Like a cluster client with keys of all shards, it has a connection to each leader.
func prepareScattered(system string, client int, targets []string, reads bool) func() {
	byAddress := map[string]store{}
	var requests []func()
	for _, target := range targets {
		address, prefix := splitTarget(target, client)
		if byAddress[address] == nil {
			byAddress[address], _ = open(system, address, usualTimeout)
		}
		requests = append(requests, prepare(byAddress[address], fmt.Sprintf("%s%d:", prefix, client), reads))
	}
	return func() { requests[rand.Intn(len(requests))]() }
}

func prepareClient(system, operation string, client, clients int, targets []string) func() {
	if operation == "pipeline" {
		return preparePipelines(targets, client, clients)
	}
	if operation == "scatter" || operation == "gather" {
		return prepareScattered(system, client, targets, operation == "gather")
	}
	db, prefix := open(system, targets[client%len(targets)], usualTimeout)
	prefix = fmt.Sprintf("%s%d:", prefix, client)
	switch operation {
	case "read", "write":
		return prepare(db, prefix, operation == "read")
	case "multi", "begin":
		return prepareTransactions(db.(*ashlar), prefix, operation == "begin")
	}
	log.Fatalf("unknown operation %q", operation)
	return nil
}

func inParallel(count int, work func(int)) {
	var group sync.WaitGroup
	group.Add(count)
	for i := 0; i < count; i++ {
		go func(i int) {
			defer group.Done()
			work(i)
		}(i)
	}
	group.Wait()
}

// The attempts that a load has had to repeat, if it counts them.
var conflicts int64

// "fewest" is the least number of requests that a client finished while all others were running.
func measure(connections, seconds int, prepareOne func(client int) func()) {
	requests := make([]func(), connections)
	inParallel(connections, func(i int) {
		requests[i] = prepareOne(i)
	})
	latencies := make([][]float64, connections)
	began, cpuBefore := time.Now(), cpuSeconds()
	inParallel(connections, func(i int) {
		for sent := time.Now(); sent.Sub(began).Seconds() < float64(seconds); sent = time.Now() {
			requests[i]()
			latencies[i] = append(latencies[i], time.Since(sent).Seconds()*1000)
		}
	})
	elapsed, cpu := time.Since(began).Seconds(), cpuSeconds()-cpuBefore
	var all []float64
	fewest := len(latencies[0])
	for _, some := range latencies {
		all = append(all, some...)
		if len(some) <= fewest {
			fewest = len(some) - 1
		}
	}
	sort.Float64s(all)
	fmt.Printf(`{"rate": %f, "p99_ms": %f, "cpu": %f, "fewest": %d, "attempts": %f}`+"\n",
		float64(len(all))/elapsed, all[len(all)*99/100], cpu/elapsed, fewest,
		1+float64(conflicts)/float64(len(all)))
}

func failover(system string, leader int, target string) {
	db, key := open(system, target, failoverTimeout)
	patient, _ := open(system, target, usualTimeout)
	write := func() {
		for began := time.Now(); ; time.Sleep(5 * time.Millisecond) {
			writer := db
			if time.Since(began) > usualTimeout/4 {
				writer = patient // on a loaded machine every write may exceed the short timeout
			}
			err := writer.put(key, make([]byte, valueBytes))
			if err == nil {
				return
			}
			if time.Since(began) > usualTimeout {
				log.Fatal(err)
			}
		}
	}
	write()
	check(syscall.Kill(leader, syscall.SIGKILL))
	killed := time.Now()
	// Until then the leader's threads may still answer.
	time.Sleep(20 * time.Millisecond)
	write()
	fmt.Printf(`{"seconds": %f}`+"\n", time.Since(killed).Seconds())
}

func main() {
	debug.SetGCPercent(800)
	switch words := os.Args[1:]; {
	case len(words) == 4 && words[1] == "failover":
		failover(words[0], number(words[2]), words[3])
	case len(words) > 2 && words[0] == "delay":
		runProxies(time.Duration(number(words[1]))*time.Millisecond, words[2:])
	case len(words) > 6 && words[1] == "transfer":
		transfers(words[0], words[2], number(words[3]), number(words[4]), number(words[5]), words[6:])
	case len(words) > 5 && words[1] == "crowd":
		crowd(words[2], number(words[3]), number(words[4]), words[5:])
	case len(words) > 4:
		clients := number(words[2])
		measure(clients, number(words[3]), func(client int) func() {
			return prepareClient(words[0], words[1], client, clients, words[4:])
		})
	default:
		log.Fatal("this program is run by bench/cluster")
	}
}
