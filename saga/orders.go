package saga

import (
	"fmt"
	"strings"

	"github.com/sheaf-go/sheaf/internal/base/errkind"
	"github.com/sheaf-go/sheaf/internal/inside"
)

// This file decides what an operator's order does to a saga; see entity/bundle_orders.go.

// The names of the commands with which a saga ends its own waits. They are stored.
const (
	signalledName = "signalled"
	timeUpName    = "timeUp"
)

var _ inside.Rules = (*plan)(nil)

// Drives reports whether a saga cannot continue without its command of some name.
func (*plan) Drives(command string) bool {
	switch command {
	case signalledName, timeUpName, inside.OutcomeName, fromParentName:
		return true
	}
	return strings.HasPrefix(command, fromChildPrefix)
}

// Undoes reports whether a saga undoes its call of some name if that fails.
func (p *plan) Undoes(data any, call string) bool {
	x := p.fields.state(data).step(call)
	return x != nil && !x.Permanent
}

// failIfOrdered is deferred where a step or an undoing begins. A panic there lets the turn wait for a
// fix. In the turn of an operator's order it becomes the error of the step instead.
func (r run) failIfOrdered(err *error) {
	order := r.bundle.Order()
	if order == nil {
		return
	}
	if fault := recover(); fault != nil {
		*err = errkind.MarkFault(fmt.Errorf("%w: it could not begin: %v", order, fault))
	}
}
