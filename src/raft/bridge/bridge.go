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
	// One for the caller and one for the garbage collector. Go would start a thread for each core.
	processors = 2
)

var errUnexpected = errors.New("unexpected message")

// quiet drops the library's log lines, which the host replaces by its own. Panics still panic.
var quiet = &raft.DefaultLogger{Logger: log.New(io.Discard, "", 0)}

type node struct {
	id   uint64
	host *host
	raw  *raft.RawNode
	out  []byte // reused for each output
}

func main() {}

func init() {
	raft.SetLogger(quiet)
	debug.SetMemoryLimit(softMemoryLimit)
	runtime.GOMAXPROCS(processors)
}

//export ashlar_raft_version
func ashlar_raft_version() C.int {
	return C.ASHLAR_RAFT_VERSION
}

//export ashlar_raft_run
func ashlar_raft_run(body, argument unsafe.Pointer) {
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
		log:       config.log,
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
func ashlar_raft_call(handle C.uintptr_t, ends C.ashlar_raft_log, what C.int, a, b C.uint64_t, bytes C.ashlar_raft_bytes) (result C.int) {
	n := cgo.Handle(handle).Value().(*node)
	defer func() {
		if problem := recover(); problem != nil {
			n.host.output([]byte(fmt.Sprint(problem)))
			result = C.ASHLAR_RAFT_BROKEN
		}
	}()
	n.host.log = ends
	if what == C.ASHLAR_RAFT_PROGRESS {
		n.host.output(n.progress())
	} else if n.call(what, uint64(a), uint64(b), view(bytes)) != nil {
		return C.ASHLAR_RAFT_REFUSED
	} else if n.raw.HasReady() {
		n.out = n.takeReady(n.out[:0])
		n.host.output(n.out)
	}
	return C.ASHLAR_RAFT_OK
}

func (n *node) call(what C.int, a, b uint64, bytes []byte) error {
	switch what {
	case C.ASHLAR_RAFT_CONTINUE:
	case C.ASHLAR_RAFT_TICK:
		n.tick()
	case C.ASHLAR_RAFT_CAMPAIGN:
		return n.raw.Campaign()
	case C.ASHLAR_RAFT_STEP:
		return n.step(readMessage(bytes))
	case C.ASHLAR_RAFT_STEP_SNAPSHOT:
		snapshot := pb.Snapshot{Metadata: readApplied(bytes)}
		return n.raw.Step(pb.Message{Type: pb.MsgSnap, From: a, To: n.id, Term: b, Snapshot: snapshot})
	case C.ASHLAR_RAFT_PROPOSE:
		return n.raw.Propose(nil)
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
	default:
		return errUnexpected
	}
	return nil
}

// The host owns the election timer. A follower's clock must still run, or it would never vote.
func (n *node) tick() {
	if n.raw.BasicStatus().RaftState == raft.StateLeader {
		n.raw.Tick()
	} else {
		n.raw.TickQuiesced()
	}
}

func (n *node) step(message pb.Message) error {
	// On a leader transfer, raft 3.4 campaigns without checking for committed changes of members
	// that it has not applied, and could win with the majority of an outdated configuration.
	if message.Type == pb.MsgTimeoutNow {
		if status := n.raw.BasicStatus(); status.Applied < status.Commit {
			return errUnexpected
		}
	}
	return n.raw.Step(message)
}

func (n *node) progress() []byte {
	var out []byte
	n.raw.WithProgress(func(id uint64, _ raft.ProgressType, progress tracker.Progress) {
		out = appendNumbers(out, id, progress.Match, numberOf(progress.State == tracker.StateReplicate))
	})
	return out
}

// takeReady advances at once. The host holds back whatever must wait for its disk.
func (n *node) takeReady(out []byte) []byte {
	ready := n.raw.Ready()
	status := n.raw.BasicStatus()
	out = appendNumbers(out, status.Lead, status.Term, status.Vote, status.Commit,
		numberOf(status.LeadTransferee != raft.None), ready.Snapshot.Metadata.Index)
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
	out = n.changeMembers(out, ready.CommittedEntries)
	n.raw.Advance(ready)
	// After a snapshot the host's log is outdated, and must not be read.
	return appendNumbers(out, numberOf(!raft.IsEmptySnap(ready.Snapshot) || n.raw.HasReady()))
}

func (n *node) changeMembers(out []byte, committed []pb.Entry) []byte {
	var changes []byte
	var count uint64
	for i := range committed {
		if committed[i].Type != pb.EntryConfChange {
			continue
		}
		var change pb.ConfChange
		if err := change.Unmarshal(committed[i].Data); err != nil {
			panic(err)
		}
		members := n.raw.ApplyConfChange(change)
		changes = appendIDs(appendIDs(appendNumbers(changes, committed[i].Index), members.Voters), members.Learners)
		count++
	}
	return append(appendNumbers(out, count), changes...)
}
