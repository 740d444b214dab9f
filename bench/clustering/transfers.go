package main

import (
	"bufio"
	"bytes"
	"context"
	"io"
	"log"
	"math/rand"
	"net"
	"strconv"
	"strings"
	"time"
)

const (
	openingBalance  = 1000
	accountsPerStep = 100 // etcd allows 128 operations in a transaction
	accountPrefix   = "account:"
	transferScript  = `local source, target = redis.call('GET', KEYS[1]), redis.call('GET', KEYS[2])
redis.call('SET', KEYS[1], source - 1)
return redis.call('SET', KEYS[2], target + 1)`
)

// A bank is one client's connection to the accounts.
type bank interface {
	open(accounts []string)
	balances(accounts []string) []string
	// transfer reads both accounts and writes both. It returns false after a conflict.
	transfer(source, target string) bool
}

func plus(balance string, amount int) string {
	return strconv.Itoa(number(balance) + amount)
}

type etcdBank struct{ *etcd }

func (e etcdBank) commit(conditions []etcdCondition, steps ...etcdStep) *etcdReply {
	limit, cancel := context.WithTimeout(context.Background(), e.timeout)
	defer cancel()
	reply, err := e.client.Txn(limit).If(conditions...).Then(steps...).Commit()
	check(err)
	return reply
}

func (e etcdBank) open(accounts []string) {
	var puts []etcdStep
	for _, account := range accounts {
		puts = append(puts, etcdPut(account, strconv.Itoa(openingBalance)))
	}
	e.commit(nil, puts...)
}

// read takes one round trip, and also returns the conditions that the accounts are unchanged.
func (e etcdBank) read(accounts ...string) (balances []string, unchanged []etcdCondition) {
	var gets []etcdStep
	for _, account := range accounts {
		gets = append(gets, etcdGet(account))
	}
	for i, reply := range e.commit(nil, gets...).Responses {
		entry := reply.GetResponseRange().Kvs[0]
		balances = append(balances, string(entry.Value))
		unchanged = append(unchanged, etcdCompare(etcdRevision(accounts[i]), "=", entry.ModRevision))
	}
	return balances, unchanged
}

func (e etcdBank) balances(accounts []string) []string {
	balances, _ := e.read(accounts...)
	return balances
}

func (e etcdBank) transfer(source, target string) bool {
	old, unchanged := e.read(source, target)
	return e.commit(unchanged, etcdPut(source, plus(old[0], -1)),
		etcdPut(target, plus(old[1], 1))).Succeeded
}

// The way is "script" (one round trip), "watch" or "begin" (two), or "transact", which sends what
// the library does, one command at a time.
type gatewayBank struct {
	way        string
	connection net.Conn
	input      *bufio.Reader
}

// readReply returns the strings of a reply, and nil for a null or a conflict.
func (g gatewayBank) readReply() (texts []string) {
	line, err := g.input.ReadString('\n')
	check(err)
	switch text := strings.TrimSpace(line[1:]); {
	case text == "-1" || strings.HasPrefix(line, "-TXCONFLICT "):
	case line[0] == '-':
		log.Fatal(text)
	case line[0] == '*':
		for i := number(text); i > 0; i-- {
			texts = append(texts, g.readReply()...)
		}
	case line[0] == '$':
		value := make([]byte, number(text)+2)
		_, err = io.ReadFull(g.input, value)
		check(err)
		texts = []string{string(value[:len(value)-2])}
	default:
		texts = []string{text}
	}
	return texts
}

// pipeline returns the last reply. The words of a command are separated by tabs.
func (g gatewayBank) pipeline(commands ...string) (reply []string) {
	var request []byte
	for _, command := range commands {
		request = appendRequest(request, bytes.Split([]byte(command), []byte("\t"))...)
	}
	check(g.connection.SetDeadline(time.Now().Add(usualTimeout)))
	_, err := g.connection.Write(request)
	check(err)
	for range commands {
		reply = g.readReply()
	}
	return reply
}

func command(words ...string) string {
	return strings.Join(words, "\t")
}

func (g gatewayBank) open(accounts []string) {
	words := []string{"MSET"}
	for _, account := range accounts {
		words = append(words, account, strconv.Itoa(openingBalance))
	}
	g.pipeline(command(words...))
}

func (g gatewayBank) balances(accounts []string) []string {
	return g.pipeline(command("MGET", command(accounts...)))
}

func (g gatewayBank) transfer(source, target string) bool {
	read := command("MGET", source, target)
	write := func(old []string) string {
		return command("MSET", source, plus(old[0], -1), target, plus(old[1], 1))
	}
	switch g.way {
	case "watch":
		old := g.pipeline(command("WATCH", source, target), read)
		return g.pipeline("MULTI", write(old), "EXEC") != nil
	case "transact":
		return g.transact(source, target)
	case "begin":
		return g.pipeline(write(g.pipeline("ASH.BEGIN", read)), "ASH.COMMIT") != nil
	}
	return g.pipeline(command("EVAL", transferScript, "2", source, target)) != nil
}

func (g gatewayBank) transact(source, target string) bool {
	g.pipeline(command("ASH.BEGIN", "DEFERRED"))
	old := append(g.pipeline(command("GET", source)), g.pipeline(command("GET", target))...)
	if len(old) == 2 {
		g.pipeline(command("SET", source, plus(old[0], -1)))
		g.pipeline(command("SET", target, plus(old[1], 1)))
	}
	return g.pipeline("ASH.COMMIT") != nil
}

func connectBank(system, way, address string) bank {
	if system == "etcd" {
		db, _ := open(system, address, usualTimeout)
		return etcdBank{db.(*etcd)}
	}
	connection, err := net.Dial("tcp", address)
	check(err)
	return gatewayBank{way, connection, bufio.NewReader(connection)}
}

func inSteps(accounts []string, work func([]string)) {
	for ; len(accounts) > accountsPerStep; accounts = accounts[accountsPerStep:] {
		work(accounts[:accountsPerStep])
	}
	work(accounts)
}

// transfers counts a transfer when it has committed, and checks the total at the end.
func transfers(system, way string, count, connections, seconds int, addresses []string) {
	accounts := make([]string, count)
	for i := range accounts {
		accounts[i] = accountPrefix + strconv.Itoa(i)
	}
	auditor := connectBank(system, way, addresses[0])
	inSteps(accounts, auditor.open)
	measure(connections, seconds, func(client int) func() {
		own := connectBank(system, way, addresses[client%len(addresses)])
		return func() {
			source := rand.Intn(count)
			target := (source + 1 + rand.Intn(count-1)) % count
			for !own.transfer(accounts[source], accounts[target]) {
			}
		}
	})
	total := 0
	inSteps(accounts, func(some []string) {
		for _, balance := range auditor.balances(some) {
			total += number(balance)
		}
	})
	if total != count*openingBalance {
		log.Fatalf("the accounts hold %d instead of %d", total, count*openingBalance)
	}
}
