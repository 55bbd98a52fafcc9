package actors

// This file describes the parts and the goroutines of an [Instance].
//
// # Parts
//
// An [Instance] has parts from the packages below, each of which imports only those before it. A part
// has a constructor and methods; no other part touches its fields or takes its lock, and no two parts
// refer to each other (TestPartsReferOneWay).
//
//	package                  concern
//	actors/api               the public data types
//	internal/journal         with a journal: the notes of vnodes, and the answers that wait for them
//	internal/engine/local    this process: goroutines, actors, problems, counters, and the newest known record
//	internal/engine/wire     the messages between instances, and their bytes
//	internal/engine/cluster  the other instances; the ways to the vnodes and to the coordinator; the follower
//	internal/engine/feed     sources that read a store: the events that keys send, and the feeds of other apps
//	internal/engine/ingest   sources and producers; replies and rejected events, until they reach the program
//	internal/tables          with state.memory: reads of tables, and their local copies
//	internal/engine/state    segments, restores, reads and collection
//	internal/engine/lead     the coordinator, the merger and the outlets, while this instance leads
//
// This package has what needs all parts: publisher passes each new record on, outbound and inbound
// carry messages to and from other instances, and vnodeHost is the instance as its vnodes see it.
//
// It does not know the types of its app. [Adapt] hides them in an [App].
//
// # Goroutines
//
// Instance.Abort cancels the instance's context, stops the actors, and waits for every row but the last; Instance.Close
// waits for that row too.
//
//	goroutine           owner         data that only it uses                  what ends it
//	RestoreLoop         Restorer      the queue of vnodes without a slice     the instance's context
//	StandbyLoop         Restorer      slices that would be inherited          the instance's context
//	PrepareLoop         Restorer      slices that are to move here, until     the instance's context
//	                                  a record assigns them
//	CollectLoop         Collector     the Collector; it works only while      the instance's context
//	                                  this instance leads, and looks then
//	                                  whether the store has lost something
//	CopyLoop, SweepLoop Pool          none: they make and close local copies  the instance's context
//	read                Pool          the keys that a vnode waits for         it has them, or the activation ends
//	writeJournal        Writer        none: it writes the notes that wait     the instance's context
//	keepJournal         Writer        none: it replaces a journal that fails  the instance's context
//	followJournal       Writer        none: it asks for epochs after notes    the instance's context
//	Run                 Eraser        none: it drives the rounds of erasing   the instance's context
//	expireSavepoints    Instance      none: it drops Sheaf's own savepoints   the instance's context
//	HeartbeatLoop       Link          none: it repeats the heartbeat of       the instance's context
//	                                  this instance's coordinator
//	CertificateLoop     Peers         none: with TLS, it checks the files     the instance's context
//	Lead                leadership    none: it waits for the previous         the coordinator has its first message
//	                                  leadership's sinks
//	awaitPreviousSinks  leadership    none: it waits for the sink calls of    the last of these calls has returned
//	                                  the previous leadership
//	WatchVnodes         Start         none: it looks for slow, blocked calls  the instance's context; with
//	                                                                          TurnTimeout, the last turn
//	runner, ≤ 64        runners       the turn of one vnode at a time         Instance.Abort, after the vnodes
//	dealer              first source  DealerRules, one buffer per vnode       the instance's context
//	openProducer        Producer      one request to the coordinator          the answer, or the instance's context
//	readAhead           dealer        the user's Reader                       the end of the log or an error, or
//	                                                                          the dealer cancels it
//	probeEnd            readAhead     none: it asks a source that is an Ender the end of its readAhead
//	                                  where its log ends
//	append              coordinator   one try to create one record            the outcome; one at a time
//	pack                checkpointer  the captures of one segment             its segment is stored, or a higher attempt
//	                                                                          cancels it
//	call, search        follower      one request to an instance, or to       the answer, or the instance's context
//	                                  the ledger
//	create              rollCalls     one roll call                           the outcome, or its time limit
//	askToGiveWay        rollCalls     the yield hint of a larger group        its term, or the end of its reason for one
//	check               StoreWatch    one small object in the store           the answers, or their time limits
//	WhileWhole          Close         none: it waits for a member to close    the step of Close that it watches
//	giveBack,           Instance      one request to the coordinator          the answer, or the instance's context
//	attachAgain
//	outlet, each        leadership    how far the sink of an output is; it    the end of the leadership
//	                                  calls the sink
//	parker, each        leadership    the parcels that it writes for an       the end of the leadership
//	                                  output whose sink lags
//	copier, each        leadership    the parcels that it writes of an        the end of the leadership
//	                                  output's messages, for the history
//	bookmark, each feed sheaf         the bookmark in the store of the        the end of the instance, after a last write
//	                                  other app
//	run, of the backup  sheaf         the location of the continuous backup   the end of the instance, after a last copy
//	whileRouted         Reads.Watch   none: it ends all watches of entities   a new assignment or connection
//	stop                an actor      none: it calls Instance.Abort           Abort returns
//
// Timers only send a message, take the producer's lock, or report a problem. The coordinator, the
// checkpointer and the follower have one each, which stops with the actor. Each plain producer has one
// that sends half-full batches; Close, a newer generation and Abort stop it. The runners have one that
// wakes one more of them; it stops with them. An operation that may take long has one that reports a
// problem; it stops with the operation.
//
// Plain producers have no goroutine of their own, and a source reads the events of resumable ones. A
// mutex guards their state, which is used by the goroutines that call Send and Flush and, for a moment,
// by the vnode that replies.
//
// # Bounds (I8)
//
// Each source has a bound for the events that it has read ahead, by number and by bytes. The dealer and
// each producer have a bound for its events in flight, by bytes, and each producer one for its unsealed
// events. The instance has one for the captures that are not stored yet. The store has a bound for the
// number of names, and for the messages that wait for the sink of an output. A caller that reaches a
// bound waits, or gets an error that names the bound; Status names it too.
//
// Between instances, the dealer and each producer have their own count of bytes in flight for each
// receiving instance. Bytes count until the vnode there has finished with them, or its process is gone.
// Other messages have a bound per peer; messages beyond it are lost, and repeated.
