// Package workers has no code, only tests of calls with PerMember: in virtual time, and on real processes.
// The test bed draws the faults; see TestMembersMakeCallsRight there.
package workers
