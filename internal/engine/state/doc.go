// Package state moves the states of vnodes to the store and back, and reads them.
//
//	Epochs      finds sealed epochs in the ledger
//	Collector   deletes what no kept record reaches, and notices what the store has lost
//	Reaches     decides how far back each capture reaches, so that chains stay short
//	Restorer    gives vnodes their slices, and loads those that are about to move here
//	Reads       reads live states, here or on other instances, and sealed ones
//
// The checkpointer is the actor that packs the captures of an attempt into segments. Package actors has the whole picture.
// Only typed.go knows the types of the app; the rest reaches them through [Types].
package state
