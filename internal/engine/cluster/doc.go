// Package cluster is an instance among others: whom it knows and reaches, and how it follows the ledger. An instance that runs alone has
// the same parts, without a transport.
//
//	Suspension    whether this process slept for so long that its states may be stale
//	Plans         the moves of vnodes that the coordinator plans
//	addressBook   where other instances are, and when they were heard
//	Peers         the connections
//	Elastic       joining, watching the other members, and leaving
//	Signs         what the others say of themselves in their signs of life
//	StoreWatch    the members that cannot use the store, or only slowly
//	Slowness      whether this member holds up the others
//	rollCalls     the question through the store whether the cluster lives
//	Heir          the vnodes that this member would inherit
//	OneStore      the check that all members share one store
//	Routing       the way to each vnode
//	Link          the way to the coordinator, here or elsewhere
//	Requests      requests that the coordinator has not answered
//	Changes       the request for an epoch because of changes
//	Wakeups       the request for an epoch because of a wake-up
//
// The follower is the actor through which every record reaches the instance. Package actors has the whole picture.
package cluster
