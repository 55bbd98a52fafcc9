// Package sheaftest tests the apps of programs that use Sheaf. It checks that an app can be restored, replayed and
// merged.
//
// For entities, [NewEntity] runs single methods, and shows what they have sent, delayed and called.
// [NewCluster] runs the whole app with its timers and calls, and [Cluster.Skip] lets a year pass there in a
// moment. A rejected command fails the test, unless [Cluster.Rejected] returns it. [EachFault] repeats
// such a test, and each time fails another of its steps or calls.
//
// [Laws] draws random events, keys and states, and checks these laws: codecs lose nothing and are canonical,
// updates depend on their arguments alone, a fold does not depend on the order of keys, and a merge does not depend on
// how keys are grouped in vnodes. If an app breaks a law, Laws reports the smallest counterexample that it found.
//
// [Simulate] runs given events through a real instance on a store in memory, in virtual time. Meanwhile the instance
// crashes, its store fails or gives wrong answers, and updates panic. Every result must be the fold of exactly the
// events up to its source offsets, and the final state must be the fold of all events. Simulate compares both
// with a plain program that does not use Sheaf.
//
// With [Members], Simulate runs a cluster whose members crash, come back and are cut off.
//
// Unless the app has an aggregate, all states leave the memory at every commit, so each passes through its
// codec again and again.
//
// [NewCluster] starts such a cluster for a test that decides by itself what happens to the members. The time
// is virtual: the test moves it when it waits or skips, and timers then run as they do in a program. In an
// app with event time, the events of [Cluster.Send] move it. [Follow] starts a second cluster on a feed of
// the first.
//
//	func TestLaws(t *testing.T) { sheaftest.Laws(t, app, func(r *rand.Rand) Event { … }) }
//
//	func TestSimulate(t *testing.T) { sheaftest.Simulate(t, app, events, sheaftest.Members(3)) }
//
//	func TestCluster(t *testing.T) {
//		synctest.Test(t, func(t *testing.T) {
//			alerts := &sheaftest.Sink[Alert]{}
//			c := sheaftest.NewCluster(t, appWith(alerts), 3)
//			c.Crash(0)
//			c.Send(events...)
//			c.Check() // also waits until alerts.All() has everything
//		})
//	}
//
// [Source] checks a program's own source: its positions and its replays.
//
// Laws and Simulate use seeds: a failing run prints the [Seed] that repeats the failure.
package sheaftest
