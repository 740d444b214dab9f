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

// bytes returns a copy.
func (r *reader) bytes() []byte {
	size := r.number()
	bytes := append([]byte(nil), r.rest[:size]...)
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

// entries takes all that is left.
func (r *reader) entries(first uint64) []pb.Entry {
	var entries []pb.Entry
	for index := first; len(r.rest) > 0; index++ {
		entries = append(entries, pb.Entry{Index: index, Term: r.number(), Type: pb.EntryType(r.number()), Data: r.bytes()})
	}
	return entries
}

func readMessage(bytes []byte) pb.Message {
	in := reader{bytes}
	message := pb.Message{
		Type: pb.MessageType(in.number()), To: in.number(), From: in.number(), Term: in.number(),
		LogTerm: in.number(), Index: in.number(), Commit: in.number(),
		Reject: in.number() != 0, RejectHint: in.number(), Context: in.bytes(),
	}
	message.Entries = in.entries(message.Index + 1)
	return message
}

func appendMessage(out []byte, m *pb.Message) []byte {
	out = appendNumbers(out, uint64(m.Type), m.To, m.From, m.Term, m.LogTerm, m.Index, m.Commit,
		numberOf(m.Reject), m.RejectHint)
	return appendNumbers(appendBytes(out, m.Context), uint64(len(m.Entries)))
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
