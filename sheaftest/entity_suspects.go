package sheaftest

import (
	"encoding/json"
	"reflect"
	"regexp"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"
)

// The check of entity_clock.go takes a second. So it runs only for a step that may have a time, and only
// until one like it has passed.

// suspect stands for all steps that one check clears.
type suspect struct {
	method  string
	command reflect.Type
	// currentTimes keeps a row with a fixed time or a long number from clearing one that reads the clock.
	currentTimes int
}

// cleared has the suspects that have passed. It is bounded by the code of the program.
var cleared sync.Map //nolint:gochecknoglobals // the code of a method does not change within a process

var timeLike = regexp.MustCompile(`\d{9,}|\d\d:\d\d:\d\d`)

// methodName is empty for a closure of the test, which may itself read the clock.
func methodName(function any) string {
	name := runtime.FuncForPC(reflect.ValueOf(function).Pointer()).Name()
	if !strings.HasSuffix(name, "-fm") {
		return ""
	}
	return name
}

// suspectsAmong takes the steps of a turn that has just ended. A method without a name has no suspects.
func suspectsAmong(told []toldStep, method string, began time.Time) (all []suspect) {
	if method == "" {
		return nil
	}
	ended := time.Now()
	for _, s := range told {
		text, _ := json.Marshal(s.step.Command) // without it there is no check
		values := timeLike.FindAllString(string(text)+" "+s.step.To, -1)
		if len(values) == 0 {
			continue
		}
		x := suspect{method: method, command: reflect.TypeOf(s.step.Command)}
		for _, value := range values {
			if showsClock(value, began) || showsClock(value, ended) {
				x.currentTimes++
			}
		}
		all = append(all, x)
	}
	return all
}

// showsClock reports whether a match of timeLike may have been read from the clock at some moment. It
// compares the seconds within the minute, which are the same in every zone, and in most deadlines.
func showsClock(value string, now time.Time) bool {
	const (
		unixDigits = 10 // a finer unit only adds digits
		tenYears   = 10 * 365 * 24 * 60 * 60
	)
	isCompact := len(value) == len("20060102150405") && strings.HasPrefix(value, now.Format("2006"))
	if isCompact || strings.Contains(value, ":") {
		return strings.HasSuffix(value, now.Format("05"))
	}
	unix, _ := strconv.ParseInt(value[:min(len(value), unixDigits)], 10, 64) // it has only digits
	ahead := unix - now.Unix()
	return ahead%60 == 0 && max(ahead, -ahead) < tenYears
}

// checkOnce runs a check of the clock, unless it would take real time and all suspects have passed one.
func checkOnce(suspects []suspect, check func() error) error {
	isNew := func(x suspect) bool {
		_, passed := cleared.Load(x)
		return !passed
	}
	if !slices.ContainsFunc(suspects, isNew) && !inBubble() {
		return nil
	}

	began := time.Now()
	if err := check(); err != nil {
		return err
	}
	if time.Since(began) < clockMove {
		return nil // the method has taken another way before the clock moved, so nothing is shown
	}
	for _, x := range suspects {
		cleared.Store(x, true)
	}
	return nil
}
