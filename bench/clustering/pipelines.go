package main

import (
	"bufio"
	"fmt"
	"log"
	"math/rand"
	"net"
	"strings"
	"time"
)

const (
	pipelineLength    = 1000
	distinctPipelines = 100
	slotCount         = 16384
)

// CRC-16/XMODEM of a key without a hash tag.
func slotOf(key []byte) int {
	var crc uint16
	for _, each := range key {
		crc ^= uint16(each) << 8
		for bit := 0; bit < 8; bit++ {
			crc = crc<<1 ^ (crc>>15)*0x1021
		}
	}
	return int(crc) % slotCount
}

// A node's share of each pipeline. The requests are encoded beforehand.
type pipelinedNode struct {
	connection net.Conn
	input      *bufio.Reader
	requests   [distinctPipelines][]byte
	counts     [distinctPipelines]int
}

func (n *pipelinedNode) readReplies(pipeline int) {
	for i := 0; i < n.counts[pipeline]; i++ {
		line, err := n.input.ReadSlice('\n')
		check(err)
		if string(line) != "+OK\r\n" {
			log.Fatalf("SET answered %s", line)
		}
	}
}

// Each target is ADDRESS=FIRSTSLOT-LASTSLOT. A node gets one connection, as from a cluster client.
func connectBySlot(targets []string, client int) (map[string]*pipelinedNode, []*pipelinedNode) {
	nodes := map[string]*pipelinedNode{}
	bySlot := make([]*pipelinedNode, slotCount)
	for _, target := range targets {
		address, slots := splitTarget(target, client)
		if nodes[address] == nil {
			connection, err := net.Dial("tcp", address)
			check(err)
			nodes[address] = &pipelinedNode{connection: connection, input: bufio.NewReader(connection)}
		}
		first, last, _ := strings.Cut(slots, "-")
		for slot := number(first); slot <= number(last); slot++ {
			bySlot[slot] = nodes[address]
		}
	}
	return nodes, bySlot
}

// Returns a function that sends one pipeline to all nodes, and then reads their replies. Each
// client has its own share of the keys.
func preparePipelines(targets []string, client, clients int) func() {
	nodes, bySlot := connectBySlot(targets, client)
	count := (distinctPipelines + clients - 1) / clients
	value := make([]byte, valueBytes)
	for i := 0; i < count*pipelineLength; i++ {
		key := []byte(fmt.Sprintf("user:%d", client*count*pipelineLength+i))
		node, pipeline := bySlot[slotOf(key)], i/pipelineLength
		rand.Read(value)
		node.requests[pipeline] = appendRequest(node.requests[pipeline], []byte("SET"), key, value)
		node.counts[pipeline]++
	}
	pipeline := 0
	return func() {
		for _, node := range nodes {
			check(node.connection.SetDeadline(time.Now().Add(usualTimeout)))
			_, err := node.connection.Write(node.requests[pipeline])
			check(err)
		}
		for _, node := range nodes {
			node.readReplies(pipeline)
		}
		pipeline = (pipeline + 1) % count
	}
}
