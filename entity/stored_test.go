//go:build slow

package entity_test

import (
	"encoding/hex"
	"testing"

	"github.com/sheaf-go/sheaf/entity"
	"github.com/sheaf-go/sheaf/internal/entities/work"
)

// Stores hold events and states in these bytes, so later releases must read them.
const (
	storedEvent = "581a00094163636f756e742f6106637265646974a16543656e747307"
	// An account with a timer and a call.
	storedState = "a3624f66a2664c6564676572f6674163636f756e74a36543656e74730067526573756c7473f6685374616e64696e67016750656e64696e6782a56241741b000000dc6b069a80" +
		"62546f694163636f756e742f6264426f647948a16543656e747300644e616d65666372656469746554696d657201a56241741b000000dc6acfafe864426f647948a1644d656d" +
		"6f61786443616c6c782438353564346133342d636361352d356664662d616230642d663830653234343966376433644e616d65677061796d656e746553696e63651b000000dc" +
		"6acfac00694c61737454696d657202"
)

func TestStoredBytesStayTheSame(t *testing.T) {
	app, event := bank(&service{}, entity.CallLimits{}), entity.Telling("a", credit{7})
	data, err := app.EventCodec.Append(nil, &event)
	must(t, err)
	want(t, "the event", hex.EncodeToString(data), storedEvent)

	var state entity.State[Bank]
	data, err = hex.DecodeString(storedState)
	must(t, err)
	must(t, app.StateCodec.Decode(data, &state))
	list := work.List("Account/a", state.Pending)
	want(t, "what is pending", list[0].To+" "+list[1].Name, "Account/b payment")
	data, err = app.StateCodec.Append(nil, &state)
	must(t, err)
	want(t, "the state", hex.EncodeToString(data), storedState)
}
