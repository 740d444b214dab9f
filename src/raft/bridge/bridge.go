// Command bridge is libashlar_raft.so: etcd's RawNode behind the C interface of ashlar_raft.h.
package main

// #include "ashlar_raft.h"
import "C"

import (
	"errors"
	"fmt"
	"io"
	"log"
	"runtime"
	"runtime/cgo"
	"runtime/debug"
	"unsafe"

	"go.etcd.io/etcd/raft"
	pb "go.etcd.io/etcd/raft/raftpb"
	"go.etcd.io/etcd/raft/tracker"
)

const (
	messageBytes     = 256 << 10
	messagesInFlight = 32
	// The garbage collector works harder from here on.
	softMemoryLimit = 32 << 20
)

var errUnexpected = errors.New("unexpected message")

// quiet drops the library's log lines, which the host replaces by its own. Panics still panic.
var quiet = &raft.DefaultLogger{Logger: log.New(io.Discard, "", 0)}

type node struct {
	id    uint64
	host  *host
	raw   *raft.RawNode
	ready raft.Ready
}

func main() {}

//export ashlar_raft_version
func ashlar_raft_version() C.int {
	return C.ASHLAR_RAFT_VERSION
}

//export ashlar_raft_run
func ashlar_raft_run(body, argument unsafe.Pointer) {
	raft.SetLogger(quiet)
	debug.SetMemoryLimit(softMemoryLimit)
	done := make(chan struct{})
	go func() {
		runtime.LockOSThread()
		defer runtime.UnlockOSThread()
		runBody(body, argument)
		close(done)
	}()
	<-done
}

//export ashlar_raft_open
func ashlar_raft_open(config C.ashlar_raft_config, callbacks C.ashlar_raft_host) (handle C.uintptr_t) {
	h := &host{
		callbacks: &callbacks,
		initial:   pb.HardState{Term: uint64(config.term), Vote: uint64(config.vote), Commit: uint64(config.commit)},
	}
	defer func() {
		if problem := recover(); problem != nil {
			h.output([]byte(fmt.Sprint(problem)))
			handle = 0
		}
	}()
	raw, err := raft.NewRawNode(&raft.Config{
		ID:                        uint64(config.id),
		ElectionTick:              int(config.election_ticks),
		HeartbeatTick:             int(config.heartbeat_ticks),
		Storage:                   h,
		Applied:                   h.applied().Index,
		MaxSizePerMsg:             messageBytes,
		MaxInflightMsgs:           messagesInFlight,
		CheckQuorum:               true,
		PreVote:                   true,
		ReadOnlyOption:            raft.ReadOnlySafe,
		DisableProposalForwarding: true,
		Logger:                    quiet,
	})
	if err != nil {
		panic(err)
	}
	return C.uintptr_t(cgo.NewHandle(&node{id: uint64(config.id), host: h, raw: raw}))
}

//export ashlar_raft_close
func ashlar_raft_close(handle C.uintptr_t) {
	cgo.Handle(handle).Delete()
}

//export ashlar_raft_call
func ashlar_raft_call(handle C.uintptr_t, what C.int, a, b C.uint64_t, bytes C.ashlar_raft_bytes) (result C.int) {
	n := cgo.Handle(handle).Value().(*node)
	defer func() {
		if problem := recover(); problem != nil {
			n.host.output([]byte(fmt.Sprint(problem)))
			result = C.ASHLAR_RAFT_BROKEN
		}
	}()
	if n.call(what, uint64(a), uint64(b), view(bytes)) != nil {
		return C.ASHLAR_RAFT_REFUSED
	}
	return C.ASHLAR_RAFT_OK
}

func (n *node) call(what C.int, a, b uint64, bytes []byte) error {
	switch what {
	case C.ASHLAR_RAFT_TICK:
		n.tick(a == 1)
	case C.ASHLAR_RAFT_CAMPAIGN:
		return n.raw.Campaign()
	case C.ASHLAR_RAFT_STEP:
		return n.step(bytes, a, b == 1)
	case C.ASHLAR_RAFT_STEP_SNAPSHOT:
		snapshot := pb.Snapshot{Metadata: readApplied(bytes)}
		return n.raw.Step(pb.Message{Type: pb.MsgSnap, From: a, To: n.id, Term: b, Snapshot: snapshot})
	case C.ASHLAR_RAFT_PROPOSE:
		return n.raw.Propose(append([]byte(nil), bytes...))
	case C.ASHLAR_RAFT_ADD_LEARNER:
		return n.raw.ProposeConfChange(pb.ConfChange{Type: pb.ConfChangeAddLearnerNode, NodeID: a})
	case C.ASHLAR_RAFT_PROMOTE:
		return n.raw.ProposeConfChange(pb.ConfChange{Type: pb.ConfChangeAddNode, NodeID: a})
	case C.ASHLAR_RAFT_REMOVE:
		return n.raw.ProposeConfChange(pb.ConfChange{Type: pb.ConfChangeRemoveNode, NodeID: a})
	case C.ASHLAR_RAFT_TRANSFER:
		n.raw.TransferLeader(a)
	case C.ASHLAR_RAFT_READ_INDEX:
		n.raw.ReadIndex(append([]byte(nil), bytes...))
	case C.ASHLAR_RAFT_UNREACHABLE:
		n.raw.ReportUnreachable(a)
	case C.ASHLAR_RAFT_SNAPSHOT_SENT:
		status := raft.SnapshotFailure
		if b == 1 {
			status = raft.SnapshotFinish
		}
		n.raw.ReportSnapshot(a, status)
	case C.ASHLAR_RAFT_READY:
		if n.raw.HasReady() {
			n.ready = n.raw.Ready()
			n.host.output(n.encodeReady())
		}
	case C.ASHLAR_RAFT_ADVANCE:
		n.host.output(n.advance())
	case C.ASHLAR_RAFT_PROGRESS:
		var out []byte
		n.raw.WithProgress(func(id uint64, _ raft.ProgressType, progress tracker.Progress) {
			out = appendNumbers(out, id, progress.Match, numberOf(progress.State == tracker.StateReplicate))
		})
		n.host.output(out)
	default:
		return errUnexpected
	}
	return nil
}

// A follower's clock must run even if it may not campaign, or it would never vote for another.
func (n *node) tick(mayNotCampaign bool) {
	if mayNotCampaign && n.raw.BasicStatus().RaftState != raft.StateLeader {
		n.raw.TickQuiesced()
	} else {
		n.raw.Tick()
	}
}

func (n *node) step(bytes []byte, sender uint64, mayNotCampaign bool) error {
	var message pb.Message
	if err := message.Unmarshal(bytes); err != nil {
		return err
	}
	switch message.Type {
	case pb.MsgProp, pb.MsgSnap, pb.MsgReadIndex, pb.MsgReadIndexResp, pb.MsgTransferLeader:
		return errUnexpected
	}
	if message.To != n.id || message.From != sender || message.Term == 0 ||
		(message.Type == pb.MsgTimeoutNow && mayNotCampaign) {
		return errUnexpected
	}
	return n.raw.Step(message)
}

func (n *node) encodeReady() []byte {
	ready := &n.ready
	status := n.raw.BasicStatus()
	var lastToApply uint64
	if count := len(ready.CommittedEntries); count > 0 {
		lastToApply = ready.CommittedEntries[count-1].Index
	}
	out := appendNumbers(nil, status.Lead, status.Term, status.Vote, status.Commit,
		numberOf(status.LeadTransferee != raft.None), ready.Snapshot.Metadata.Index, lastToApply)
	out = appendNumbers(out, uint64(len(ready.Entries)))
	for i := range ready.Entries {
		entry := &ready.Entries[i]
		out = appendBytes(appendNumbers(out, entry.Index, entry.Term, uint64(entry.Type)), entry.Data)
	}
	out = appendNumbers(out, uint64(len(ready.Messages)))
	for i := range ready.Messages {
		out = appendMessage(out, &ready.Messages[i])
	}
	out = appendNumbers(out, uint64(len(ready.ReadStates)))
	for _, read := range ready.ReadStates {
		out = appendBytes(appendNumbers(out, read.Index), read.RequestCtx)
	}
	return out
}

func appendMessage(out []byte, message *pb.Message) []byte {
	kind := uint64(C.ASHLAR_RAFT_MESSAGE_OTHER)
	switch message.Type {
	case pb.MsgSnap:
		return appendBytes(appendNumbers(out, message.To, C.ASHLAR_RAFT_MESSAGE_SNAPSHOT), nil)
	case pb.MsgApp, pb.MsgHeartbeat:
		kind = C.ASHLAR_RAFT_MESSAGE_FROM_LEADER
	}
	size := message.Size()
	out = append(appendNumbers(out, message.To, kind, uint64(size)), make([]byte, size)...)
	if _, err := message.MarshalTo(out[len(out)-size:]); err != nil {
		panic(err)
	}
	return out
}

func (n *node) advance() []byte {
	var out []byte
	for _, entry := range n.ready.CommittedEntries {
		if entry.Type != pb.EntryConfChange {
			continue
		}
		var change pb.ConfChange
		if err := change.Unmarshal(entry.Data); err != nil {
			panic(err)
		}
		members := n.raw.ApplyConfChange(change)
		out = appendIDs(appendIDs(appendNumbers(out, entry.Index), members.Voters), members.Learners)
	}
	n.raw.Advance(n.ready)
	n.ready = raft.Ready{}
	return out
}
