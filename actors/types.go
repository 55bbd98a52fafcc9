package actors

import "github.com/sheaf-go/sheaf/actors/api"

// The types of package [api], which shows their fields.
type (
	// Source is [api.Source].
	Source[E any] = api.Source[E]
	// Reader is [api.Reader].
	Reader[E any] = api.Reader[E]
	// Ender is [api.Ender].
	Ender = api.Ender
	// ClusterConfig is [api.ClusterConfig].
	ClusterConfig = api.ClusterConfig
	// Limits is [api.Limits].
	Limits = api.Limits

	// Status is [api.Status].
	Status = api.Status
	// MemberStatus is [api.MemberStatus].
	MemberStatus = api.MemberStatus
	// ZoneStatus is [api.ZoneStatus].
	ZoneStatus = api.ZoneStatus
	// AttemptStatus is [api.AttemptStatus].
	AttemptStatus = api.AttemptStatus
	// SealStatus is [api.SealStatus].
	SealStatus = api.SealStatus
	// OutputStatus is [api.OutputStatus].
	OutputStatus = api.OutputStatus
	// SourceStatus is [api.SourceStatus].
	SourceStatus = api.SourceStatus
	// ProducerStatus is [api.ProducerStatus].
	ProducerStatus = api.ProducerStatus
	// RejectedStatus is [api.RejectedStatus].
	RejectedStatus = api.RejectedStatus
	// Problem is [api.Problem].
	Problem = api.Problem
	// Counts is [api.Counts].
	Counts = api.Counts
	// AttemptCounts is [api.AttemptCounts].
	AttemptCounts = api.AttemptCounts
	// Phase is [api.Phase].
	Phase = api.Phase
	// TimelineEntry is [api.TimelineEntry].
	TimelineEntry = api.TimelineEntry
	// Step is [api.Step].
	Step = api.Step

	// DecodeError is [api.DecodeError].
	DecodeError = api.DecodeError
	// FencedError is [api.FencedError].
	FencedError = api.FencedError
	// OtherStoreError is [api.OtherStoreError].
	OtherStoreError = api.OtherStoreError
	// PositionError is [api.PositionError].
	PositionError = api.PositionError
	// RefusedError is [api.RefusedError].
	RefusedError = api.RefusedError
	// RejectedError is [api.RejectedError].
	RejectedError = api.RejectedError
	// TrimmedError is [api.TrimmedError].
	TrimmedError = api.TrimmedError
)

// The errors of package [api].
var (
	ErrClosed     = api.ErrClosed
	ErrFenced     = api.ErrFenced
	ErrNoAnswer   = api.ErrNoAnswer
	ErrAnswerLost = api.ErrAnswerLost
	ErrNoEpoch    = api.ErrNoEpoch
)

// The phases of an epoch, in their order.
const (
	PhaseBarrier = api.PhaseBarrier
	PhaseCapture = api.PhaseCapture
	PhaseWrite   = api.PhaseWrite
	PhaseAppend  = api.PhaseAppend
)

// The steps of a timeline.
const (
	StepOpen     = api.StepOpen
	StepProbe    = api.StepProbe
	StepFind     = api.StepFind
	StepTakeOver = api.StepTakeOver
	StepMiss     = api.StepMiss
	StepRestore  = api.StepRestore
	StepReady    = api.StepReady
	StepAttach   = api.StepAttach
	StepMove     = api.StepMove
	StepReplay   = api.StepReplay
	StepEmit     = api.StepEmit
	StepRetry    = api.StepRetry
	StepRecover  = api.StepRecover
	StepEnd      = api.StepEnd
)
