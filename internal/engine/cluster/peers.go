package cluster

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/asynkron/protoactor-go/actor"

	"github.com/sheaf-go/sheaf/actors/api"
	"github.com/sheaf-go/sheaf/internal/engine/local"
	"github.com/sheaf-go/sheaf/internal/engine/wire"
	"github.com/sheaf-go/sheaf/internal/ledger"
	"github.com/sheaf-go/sheaf/internal/protocol"
	"github.com/sheaf-go/sheaf/internal/record/layout"
	"github.com/sheaf-go/sheaf/remote"
	"github.com/sheaf-go/sheaf/vnode"
)

// Peers describes the other instances, as far as this one knows them, and connects to them.
type Peers struct {
	traits    layout.Traits
	process   *local.Process
	newest    *local.Newest
	system    *local.System
	config    *api.ClusterConfig
	book      *addressBook
	signs     *Signs
	transport remote.Transport          // nil if the instance runs alone
	hears     atomic.Bool               // the actors run, so peers may connect
	joinedAt  atomic.Pointer[time.Time] // nil until the membership's Join has returned

	bundles   bundles
	own       wire.Limits
	limits    sync.Map // instance id to its wire.Limits
	connects  atomic.Uint64
	processes sync.Map   // vnode.Sender to instance id, for replies; changed under mu
	dialing   sync.Mutex // held while the list of peers is made and dialed, so that an older list never replaces a newer one

	mu sync.Mutex // guards up
	up map[string]remote.Hello
}

func newPeers(here local.Parts, config *api.ClusterConfig, book *addressBook, sources int) *Peers {
	own := wire.Limits{Frame: max(wire.BatchLimit(config.Transport.MaxFrame), wire.CommonFrame), Sources: sources}
	return &Peers{process: here.Process, newest: here.Newest, system: here.System, config: config, book: book, own: own, up: map[string]remote.Hello{}}
}

// cameUp records a new connection.
func (p *Peers) cameUp(h remote.Hello) {
	p.mu.Lock()
	p.up[h.Member.Instance] = h
	p.processes.Store(h.Sender, h.Member.Instance)
	p.mu.Unlock()
	if !h.Client {
		p.connects.Add(1)
		p.process.TellNews()
	}
}

// wentDown records the end of a connection.
func (p *Peers) wentDown(h remote.Hello) {
	p.mu.Lock()
	if p.up[h.Member.Instance].Member == h.Member {
		delete(p.up, h.Member.Instance)
	}
	p.mu.Unlock()
	switch k := p.newest.Load(); {
	case k == nil:
	case h.Client:
		p.forget(h.Sender, k.View)
	case k.Rec.Assignment.Index(h.Member.Instance) < 0:
		p.transport.GiveUp(h.Member.Instance)
		p.limits.Delete(h.Member.Instance)
	default:
		time.AfterFunc(redialedWithin, func() { p.system.TellFollower(Look{}) })
	}
	p.process.TellNews() // an instance that leaves may be the last one now
}

// redialedWithin is the time that the transport usually needs to dial a member again. If that is refused,
// the member has ended, and the follower need not wait for its tick to find out.
const redialedWithin = 25 * time.Millisecond

// Connects counts the connections to members so far. When it grows, messages may have been lost.
func (p *Peers) Connects() uint64 { return p.connects.Load() }

// Reaches reports whether another instance is connected.
func (p *Peers) Reaches(id string) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	_, up := p.up[id]
	return up
}

// InstanceOf returns the id of the instance that a process belongs to.
func (p *Peers) InstanceOf(process vnode.Sender) (id string, known bool) {
	x, _ := p.processes.Load(process)
	id, known = x.(string)
	return id, known
}

func (p *Peers) upOf(id string) (remote.Hello, bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	h, up := p.up[id]
	return h, up
}

// Connected returns the processes that this instance reaches, with its own.
func (p *Peers) Connected() Connected {
	p.mu.Lock()
	defer p.mu.Unlock()
	processes := map[vnode.Sender]bool{p.process.Sender(): true}
	for _, h := range p.up {
		processes[h.Sender] = true
	}
	return Connected{processes}
}

// anyMember reports whether an instance other than a client is connected.
func (p *Peers) anyMember() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, h := range p.up {
		if !h.Client {
			return true
		}
	}
	return false
}

// meetTime is how long a new store waits, after the membership was joined, for the first list and for the answers of those on it.
const meetTime = 2 * time.Second

// acquainted reports whether every instance that the membership lists has accepted or refused a connection, or has had its time.
func (p *Peers) acquainted() bool {
	if at := p.joinedAt.Load(); at != nil && time.Since(*at) > meetTime {
		return true
	}
	listed, answered := p.book.listed(), map[string]bool{p.process.Self().Instance: true}
	for _, x := range p.status() {
		_, refused := errors.AsType[*remote.RefusedError](x.Err)
		answered[x.Instance] = x.Up || refused
	}
	for id := range listed {
		if !answered[id] {
			return false
		}
	}
	return listed != nil
}

func (p *Peers) all() []string {
	p.mu.Lock()
	defer p.mu.Unlock()
	return slices.Sorted(maps.Keys(p.up))
}

// Clustered reports whether the instance has a transport.
func (p *Peers) Clustered() bool { return p.transport != nil }

func (p *Peers) hearing() bool { return p.hears.Load() }

func (p *Peers) status() []remote.PeerStatus { return p.transport.Status() }

// Describe adds the connections to a status.
func (p *Peers) Describe(st *api.Status) {
	if p.Clustered() {
		st.Peers, st.Refused = p.transport.Status(), p.transport.Refused()
	}
}

// Open opens the transport, so that other instances can reach this one. The handler refuses peers until Hear is called.
func (p *Peers) Open(h remote.Handler) (err error) {
	cfg := p.config.Transport
	cfg.Handler, cfg.Log = h, p.process.Log()
	cfg.MaxFrame, cfg.MaxQueue = p.own.Frame, max(cfg.MaxQueue, wire.CommonFrame)
	if p.transport, err = p.config.Open(cfg); err != nil {
		return fmt.Errorf("open the transport: %w", err)
	}
	if err := p.checkCertificate(); err != nil {
		_ = p.transport.Close() // it has no peer yet
		return err
	}
	p.process.Listens(p.transport.Address(), p.unconnected)
	return nil
}

// unconnected returns why other instances are not connected.
func (p *Peers) unconnected() []error {
	var all []error
	for _, x := range p.transport.Status() {
		if x.Err != nil {
			all = append(all, fmt.Errorf("member %s at %s: %w", x.Instance, x.Address, x.Err))
		}
	}
	return all
}

// Hear accepts peers from now on, and connects to them.
func (p *Peers) Hear() {
	if !p.Clustered() {
		return
	}
	p.hears.Store(true)
	p.dialOthers()
}

// dialOthers gives the transport the list of instances to stay connected to.
func (p *Peers) dialOthers() {
	p.dialing.Lock()
	defer p.dialing.Unlock()
	p.transport.Dial(p.book.others())
}

// livesAt records the current address of a member, and connects to it if the address is new.
func (p *Peers) livesAt(m vnode.Member) {
	if m.Address != "" && m.Instance != p.process.Self().Instance && p.isMember(m.Instance) && p.book.remember(m) {
		p.dialOthers()
	}
}

// judged records whether a member uses this store.
func (p *Peers) judged(h remote.Hello, ours bool) {
	if !h.Client && p.book.judge(h.Member.Instance, verdict{h.Member.Incarnation, ours}) {
		p.dialOthers()
	}
}

// Spoke records the address from which a message came, if the newest record names its sender.
func (p *Peers) Spoke(m vnode.Member) {
	if k := p.newest.Load(); k != nil && memberOf(k.Rec, m.Instance) == m {
		p.livesAt(m)
	}
}

// CloseTransport ends all connections.
func (p *Peers) CloseTransport() error {
	if !p.Clustered() {
		return nil
	}
	p.endBundles()
	return p.transport.Close()
}

// isMember reports whether an instance may be a member.
func (p *Peers) isMember(id string) bool {
	return p.config.Static == nil || slices.Contains(p.config.Static, id)
}

// mayLiveAt reports whether m is the incarnation to connect to under its id: the newest record names it, or no other
// incarnation of that id is connected.
func (p *Peers) mayLiveAt(k *local.Known, m vnode.Member) bool {
	if memberOf(k.Rec, m.Instance) == m {
		return true
	}
	up, connected := p.upOf(m.Instance)
	return !connected || up.Member == m
}

// TellPeers sends a message to every connected instance.
func (p *Peers) TellPeers(message any) {
	if !p.Clustered() {
		return
	}
	for _, id := range p.all() {
		p.Tell(id, message)
	}
}

// TellMembers sends a message to the other members of the newest record.
func (p *Peers) TellMembers(message any) {
	if !p.Clustered() {
		return
	}
	for _, m := range p.newest.Load().Rec.Assignment.Members {
		if m.Instance != p.process.Self().Instance {
			p.Tell(m.Instance, message)
		}
	}
}

// Publish sends a new record to every connected instance. The member that reads the events which keys have sent gets them with it.
func (p *Peers) Publish(rec *ledger.Record) {
	if !p.Clustered() {
		return
	}
	reader, _ := rec.Assignment.Reader(layout.Sent)
	for _, id := range p.all() {
		if id == reader.Instance && rec.Sent.Count > 0 {
			p.Tell(id, wire.WholeRecord{Rec: rec})
		} else {
			p.Tell(id, wire.NextRecord{Rec: rec})
		}
	}
}

// Tell sends a message to another instance.
func (p *Peers) Tell(id string, message any) { p.system.Send(remotePID(id), message) }

// remotePID names all actors of another instance. The kind of a message decides which of them gets it.
func remotePID(instance string) *actor.PID { return actor.NewPID(instance, "sheaf") }

// AskForRecord asks every known instance for its newest record: a client has no store, and may not know the coordinator yet.
func (p *Peers) AskForRecord() {
	for _, m := range p.book.others() {
		p.Tell(m.Instance, wire.GreetMe{})
	}
}

func memberOf(rec *ledger.Record, id string) vnode.Member {
	m, _ := rec.Assignment.InForce(id)
	return m
}

// Know records the processes of the members of a view. It forgets each process that is no member,
// opened no producer and is not connected (I8).
func (p *Peers) Know(w *vnode.View) {
	p.mu.Lock()
	defer p.mu.Unlock()
	known := map[vnode.Sender]bool{}
	for i, sender := range protocol.SendersOf(w.Assignment.Members) {
		known[sender] = true
		p.processes.Store(sender, w.Assignment.Members[i].Instance)
	}
	for _, opener := range w.Openers {
		known[opener] = true
	}
	for _, h := range p.up {
		known[h.Sender] = true
	}
	p.processes.Range(func(sender, _ any) bool {
		if !known[sender.(vnode.Sender)] {
			p.processes.Delete(sender)
		}
		return true
	})
}

// forget forgets the process of a client that has disconnected. A client that opened a producer stays known: the transport
// keeps its replies until it connects again.
func (p *Peers) forget(client vnode.Sender, w *vnode.View) {
	for _, opener := range w.Openers {
		if opener == client {
			return
		}
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	p.processes.Delete(client)
}

// isAlone reports whether no other instance is a member or connected to become one.
func (p *Peers) isAlone() bool {
	k := p.newest.Load()
	return len(k.Rec.Assignment.Members) == 1 && k.Ours && !p.anySuccessor()
}

// anySuccessor reports whether an instance is connected that may take over. One that has lost the store
// may not. One that is only slower to reach it comes back once it hears that all members leave.
func (p *Peers) anySuccessor() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, h := range p.up {
		if last := p.signs.of(h.Member); !h.Client && (last.Storeless == "" || last.Compared) {
			return true
		}
	}
	return false
}

// DialNewMembers connects to the members that a record adds, at the addresses that it names.
func (p *Peers) DialNewMembers(old, k *local.Known) {
	if !p.Clustered() {
		return
	}
	if old == nil { // first record of a client, which knew only its configuration
		p.dialOthers()
		return
	}
	for _, m := range k.Rec.Assignment.Members {
		if !slices.Contains(old.Rec.Assignment.Members, m) {
			p.livesAt(m)
		}
	}
}

// ReleaseDeparted takes batches back that wait for members that left, so that they can go to the new owners.
func (p *Peers) ReleaseDeparted(old, k *local.Known) {
	if !p.Clustered() || old == nil {
		return
	}
	for _, m := range old.Rec.Assignment.Members {
		if m.Instance != p.process.Self().Instance && k.Rec.Assignment.Index(m.Instance) < 0 {
			p.SendBundles() // or their batches would come to the transport too late
			p.hangUpIfSilent(m)
			p.transport.GiveUp(m.Instance)
			p.limits.Delete(m.Instance)
		}
	}
}

// MayAnswer reports whether answers may still come from a member that has lost its vnodes. One that
// leaves may have sent them just before, and they arrive before its connection ends.
func (p *Peers) MayAnswer(m vnode.Member) bool {
	last := p.signs.of(m)
	return p.connectedTo(m) && !p.silent(m) && last.Storeless == "" && last.Slow == ""
}

func (p *Peers) connectedTo(m vnode.Member) bool {
	up, connected := p.upOf(m.Instance)
	return connected && up.Member == m
}

// silent reports whether a member has sent nothing for unusually long.
func (p *Peers) silent(m vnode.Member) bool {
	if p.signs.of(m).Quick {
		return p.book.quiet(m) > quickDoubt
	}
	return p.book.quiet(m) > silentDoubt
}

// hangUpIfSilent begins a new connection to a member that has fallen silent. The transport would keep the old
// one for seconds, and with it the batches on their way, which keep their vnodes from getting any copy.
func (p *Peers) hangUpIfSilent(m vnode.Member) {
	if !p.connectedTo(m) || !p.silent(m) {
		return
	}
	p.dialing.Lock()
	defer p.dialing.Unlock()
	all := p.book.others()
	p.transport.Dial(slices.DeleteFunc(slices.Clone(all), func(x remote.Member) bool { return x.Instance == m.Instance }))
	p.transport.Dial(all)
}

// TellWorker sends a [wire.Work] to a member that is connected.
func (p *Peers) TellWorker(to vnode.Member, data []byte) {
	if p.reaches(to) {
		p.Tell(to.Instance, wire.Work{Data: data})
	}
}
