package entity

import (
	"errors"
	"fmt"
	"reflect"

	"github.com/sheaf-go/sheaf/internal/codec"
)

// The JSON of a command with a Version is in the stored form. Without one a person may have typed it as
// for the app's route, where the methods UnmarshalJSON apply.

// fromTypedJSON encodes fields that came without a version. It also reports whether they can be read in
// the stored form.
func (x *listed) fromTypedJSON(text []byte, version int) (body []byte, isStored bool, err error) {
	sparse, isCBOR := x.of.codec.(*codec.Sparse)
	if isCBOR {
		body, isStored, err = sparse.EncodeTyped(text)
	} else {
		body, err = x.of.fromJSON(text)
	}
	if _, ambiguous := errors.AsType[*codec.AmbiguousError](err); ambiguous {
		err = fmt.Errorf(`%w: add "Version":%d to the line, and give the reading that you mean as its Fields`, err, version)
	}
	return body, isStored, x.inFields(err)
}

// inFields names the command in an error about its fields, unless that is nil.
func (x *listed) inFields(err error) error {
	if err == nil {
		return nil
	}
	return fmt.Errorf("read the fields of %v: %w", x.name, err)
}

// settleTyped prepares typed JSON for another member, a journal or a dead letter, whose readers take JSON
// with a version for the stored form. It reports whether the command may get the version.
func (l *listing) settleTyped(c *encoded, key string, version int) bool {
	x := l.byName[partName{kindIn(key), c.name}]
	if x == nil {
		return false
	}
	body, isStored, err := x.fromTypedJSON(c.body, version)
	if err != nil {
		return false // without a version, its turn meets the same error
	}
	if !isStored {
		c.body = body
		c.JSON = false
	}
	return true
}

// isAmbiguous reports whether the stored form of an event's fields would be refused without a version.
func (e Event) isAmbiguous(name string, fields []byte) bool {
	var goType reflect.Type
	if c, is := e.payload.(typed); is {
		goType = c.goType()
	} else if recorded, has := commandLegends.Load(partName{kindIn(e.key), name}); has {
		goType = recorded.(*commandLegend).goType
	}
	if goType == nil {
		return false
	}
	sparse, isCBOR := valueTypeOf(goType).codec.(*codec.Sparse)
	if !isCBOR {
		return false
	}
	_, _, err := sparse.EncodeTyped(fields)
	return err != nil
}
