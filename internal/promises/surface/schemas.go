package surface

import (
	"fmt"
	"reflect"

	"google.golang.org/protobuf/reflect/protoreflect"

	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/backend/recordpb"
)

// Config lists the keys of a configuration file, each with the field of [backend.Config] that it sets, and the parameters
// of a store's URL that stand for keys. It reads the tags that [backend.Parse] reads.
func Config() Facts {
	facts := Facts{}
	facts.addKeys("state", "Config", reflect.TypeFor[backend.Config]())
	facts.addKeys("cluster", "Config.Cluster", reflect.TypeFor[backend.Cluster]())
	return facts
}

// addKeys adds the keys of a table, and reports whether t is one.
func (f Facts) addKeys(table, path string, t reflect.Type) (isTable bool) {
	if t.Kind() != reflect.Struct {
		return false
	}
	for field := range t.Fields() {
		name := field.Tag.Get("toml")
		if name == "" || name == "-" {
			continue
		}
		isTable = true
		key, target := table+"."+name, path+"."+field.Name
		if !f.addKeys(key, target, field.Type) {
			f["key "+key] = target
		}
		if parameter := field.Tag.Get("param"); parameter != "" {
			f["parameter "+parameter] = target
		}
	}
	return isTable
}

// Record lists the number and the type of every field of a ledger record, from the descriptor that encodes records.
func Record() Facts {
	facts := Facts{}
	facts.addMessages(new(recordpb.Record).ProtoReflect().Descriptor().ParentFile().Messages())
	return facts
}

func (f Facts) addMessages(messages protoreflect.MessageDescriptors) {
	for i := range messages.Len() {
		m := messages.Get(i)
		f.addMessages(m.Messages())
		for k := range m.Fields().Len() {
			field := m.Fields().Get(k)
			kind := field.Kind().String()
			if field.Message() != nil {
				kind = string(field.Message().Name())
			}
			if field.IsList() {
				kind = "repeated " + kind
			}
			f[fmt.Sprintf("field %s.%s", m.Name(), field.Name())] = fmt.Sprintf("%s = %d", kind, field.Number())
		}
	}
}
