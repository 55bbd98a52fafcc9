package kafka

import (
	"log/slog"
	"reflect"
	"runtime"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kgo"
	"go.uber.org/zap"
)

// ignoredByTopics returns the names of the options that have no effect on reading.
func ignoredByTopics(client *kgo.Client, opts []kgo.Opt) []string {
	applied := []string{"FetchMaxBytes", "FetchMaxPartitionBytes", "FetchMaxWait", "WithDecompressor", "MaxDecompressBatchBytes", "DisableFetchSessions"}
	if option[int8](client, kgo.FetchIsolationLevel) == readCommitted {
		applied = append(applied, "FetchIsolationLevel")
	}
	return namesOf(opts, func(o kgo.Opt, name string) bool {
		_, produces := o.(kgo.ProducerOpt)
		return (produces || consumes(o) || name == "Rack") && !slices.Contains(applied, name)
	})
}

// ignoredBySink returns the names of the options that have no effect on writing, or that a session overrides.
func ignoredBySink(opts []kgo.Opt) []string {
	return namesOf(opts, func(o kgo.Opt, name string) bool {
		return consumes(o) || slices.Contains([]string{"TransactionalID", "DefaultProduceTopic", "MaxVersions", "ProducerLinger"}, name)
	})
}

func consumes(o kgo.Opt) bool {
	_, consumer := o.(kgo.ConsumerOpt)
	_, group := o.(kgo.GroupOpt)
	return consumer || group
}

func namesOf(opts []kgo.Opt, ignored func(o kgo.Opt, name string) bool) (names []string) {
	for _, o := range opts {
		if name := nameOf(o); ignored(o, name) {
			names = append(names, "kgo."+name)
		}
	}
	return names
}

// nameOf returns the name of the function that made an option. The client tells only values, and so not whether an option was given. But an
// option is a struct around a closure, whose symbol ends like "kgo.Rack.func1".
func nameOf(o kgo.Opt) string {
	v := reflect.ValueOf(o)
	if v.Kind() == reflect.Struct && v.NumField() == 1 && v.Field(0).Kind() == reflect.Func {
		for _, part := range slices.Backward(strings.Split(runtime.FuncForPC(v.Field(0).Pointer()).Name(), ".")) {
			if strings.TrimLeft(strings.TrimPrefix(part, "func"), "0123456789") != "" {
				return part
			}
		}
	}
	return "Opt"
}

// warnOfIgnored logs the names of options that have no effect. It uses the first that exists of log, the client's logger, and slog's default.
func warnOfIgnored(log *zap.Logger, client *kgo.Client, text string, names []string) {
	switch own := option[kgo.Logger](client, kgo.WithLogger); {
	case len(names) == 0:
	case log != nil:
		log.Warn(text, zap.Strings("options", names))
	case own != nil:
		own.Log(kgo.LogLevelWarn, text, "options", names)
	default:
		slog.Warn(text, "options", names)
	}
}
