package main

import (
	"encoding/binary"

	pb "go.etcd.io/etcd/raft/raftpb"
)

// reader takes fields off a buffer that the C++ side has made.
type reader struct {
	rest []byte
}

func (r *reader) number() uint64 {
	number, size := binary.Uvarint(r.rest)
	r.rest = r.rest[size:]
	return number
}

func (r *reader) bytes() []byte {
	size := r.number()
	bytes := r.rest[:size]
	r.rest = r.rest[size:]
	return bytes
}

func (r *reader) ids() []uint64 {
	ids := make([]uint64, r.number())
	for i := range ids {
		ids[i] = r.number()
	}
	return ids
}

func readApplied(bytes []byte) pb.SnapshotMetadata {
	in := reader{bytes}
	state := pb.SnapshotMetadata{Index: in.number(), Term: in.number()}
	state.ConfState.Voters = in.ids()
	state.ConfState.Learners = in.ids()
	return state
}

func appendNumbers(out []byte, numbers ...uint64) []byte {
	for _, number := range numbers {
		out = binary.AppendUvarint(out, number)
	}
	return out
}

func appendBytes(out []byte, bytes []byte) []byte {
	return append(appendNumbers(out, uint64(len(bytes))), bytes...)
}

func appendIDs(out []byte, ids []uint64) []byte {
	return appendNumbers(appendNumbers(out, uint64(len(ids))), ids...)
}

func numberOf(condition bool) uint64 {
	if condition {
		return 1
	}
	return 0
}
