package main

/*
#include "ashlar_raft.h"

// Go cannot call through a C function pointer.
static void run_body(void (*body)(void*), void* argument) { body(argument); }
static uint64_t term(ashlar_raft_host* h, uint64_t index) { return h->term(h->context, index); }
static ashlar_raft_bytes entries(ashlar_raft_host* h, uint64_t from, uint64_t to, uint64_t most) {
  return h->entries(h->context, from, to, most);
}
static ashlar_raft_bytes applied(ashlar_raft_host* h) { return h->applied(h->context); }
static void output(ashlar_raft_host* h, const char* data, size_t size) {
  h->output(h->context, (ashlar_raft_bytes){data, size});
}
*/
import "C"

import (
	"unsafe"

	"go.etcd.io/etcd/raft"
	pb "go.etcd.io/etcd/raft/raftpb"
)

// host is raft.Storage on the C++ side's log, so no entry stays in Go's heap.
type host struct {
	callbacks *C.ashlar_raft_host
	log       C.ashlar_raft_log
	initial   pb.HardState
}

func runBody(body, argument unsafe.Pointer) {
	C.run_body((*[0]byte)(body), argument)
}

// view is valid only until the next callback, or the end of the present call.
func view(bytes C.ashlar_raft_bytes) []byte {
	return unsafe.Slice((*byte)(unsafe.Pointer(bytes.data)), int(bytes.size))
}

func (h *host) output(bytes []byte) {
	if len(bytes) > 0 {
		C.output(h.callbacks, (*C.char)(unsafe.Pointer(&bytes[0])), C.size_t(len(bytes)))
	}
}

func (h *host) applied() pb.SnapshotMetadata {
	return readApplied(view(C.applied(h.callbacks)))
}

func (h *host) InitialState() (pb.HardState, pb.ConfState, error) {
	return h.initial, h.applied().ConfState, nil
}

func (h *host) FirstIndex() (uint64, error) {
	return uint64(h.log.first_index), nil
}

func (h *host) LastIndex() (uint64, error) {
	return uint64(h.log.last_index), nil
}

func (h *host) Term(index uint64) (uint64, error) {
	if first, _ := h.FirstIndex(); index+1 < first {
		return 0, raft.ErrCompacted
	}
	if last, _ := h.LastIndex(); index > last {
		return 0, raft.ErrUnavailable
	} else if index == last {
		return uint64(h.log.last_term), nil
	}
	return uint64(C.term(h.callbacks, C.uint64_t(index))), nil
}

func (h *host) Entries(from, to, mostBytes uint64) ([]pb.Entry, error) {
	if first, _ := h.FirstIndex(); from < first {
		return nil, raft.ErrCompacted
	}
	in := reader{view(C.entries(h.callbacks, C.uint64_t(from), C.uint64_t(to), C.uint64_t(mostBytes)))}
	return in.entries(from), nil
}

// Snapshot has no data: the host sends a checkpoint that is at least as new.
func (h *host) Snapshot() (pb.Snapshot, error) {
	return pb.Snapshot{Metadata: h.applied()}, nil
}
