package monitor

import (
	"encoding/json"
	"fmt"
	"io"
	"log/slog"
	"mime"
	"net/http"
	"strings"
	"time"

	"go.uber.org/zap"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/internal/entities/explain"
)

// Operator decides who may act on entities; see [Options].
type Operator interface {
	// Identify returns the name of the person who has made a request, and whether that person may act.
	// An empty name may not. Identify is also called to show the page of an entity.
	Identify(r *http.Request) (name string, ok bool)
}

// OperatorFunc is a function as an [Operator].
type OperatorFunc func(r *http.Request) (name string, ok bool)

// Identify calls f. A nil function lets nobody act.
func (f OperatorFunc) Identify(r *http.Request) (name string, ok bool) {
	if f == nil {
		return "", false
	}
	return f(r)
}

func (es *entities) identify(r *http.Request) (string, error) {
	if es.operator == nil {
		return "", refuse(http.StatusForbidden, "actions are off: set monitor.Options.Operator")
	}
	name, ok := es.operator.Identify(r)
	if !ok || name == "" {
		return "", refuse(http.StatusForbidden, "the program does not know you as an operator")
	}
	return fmt.Sprintf("%.60s", explain.Visible(name)), nil
}

// request is the body of the route action.
type request struct {
	explain.Action
	ID    string // the idempotency key
	Input string // see [explain.Offer]

	key      string // of the entity, as it is stored
	operator string
}

// outcome is the reply to a request.
type outcome struct{ Done string }

const (
	actionTime     = 15 * time.Second
	largestRequest = 512 << 10
	longestName    = 300 // of a request or a target
	longestReason  = 700 // with the operator's name, it fits into the error of an order
)

// act serves the route action.
func (es *entities) act(r *http.Request) (outcome, error) {
	x, err := es.admit(r)
	if err != nil {
		return outcome{}, err
	}
	log := es.operating.Log
	if log == nil || !log.Core().Enabled(zap.WarnLevel) {
		log = sheaf.Slog(slog.Default()) // no action goes unrecorded
	}
	log = log.With(zap.String("operator", x.operator), zap.String("action", string(x.Verb)),
		zap.String("entity", explain.KeyText(x.key)), zap.String("target", x.Target), zap.String("request", x.ID))

	log.Warn("an operator asks for an action") // first, since the process may end during it
	done, err := es.carryOut(r.Context(), x)
	if err != nil {
		log.Warn("an operator's action has failed", zap.Error(err))
		return outcome{}, err
	}
	log.Warn("an operator's action has ended", zap.String("outcome", done))
	return outcome{done}, nil
}

// checkOrigin refuses a request that a page of another site has made.
func (es *entities) checkOrigin(r *http.Request) error {
	protection := http.NewCrossOriginProtection()
	if es.origin != "" {
		if err := protection.AddTrustedOrigin(strings.ToLower(strings.TrimSuffix(es.origin, "/"))); err != nil {
			return refuse(http.StatusInternalServerError, "correct monitor.Options.TrustedOrigin: %v", err)
		}
	}
	if err := protection.Check(r); err != nil {
		const text = "an action must come from the dashboard's own origin: %v; " +
			"it names the origin %.200q, and monitor.Options.TrustedOrigin, which a proxy may need, is %q"
		return refuse(http.StatusForbidden, text, err, r.Header.Get("Origin"), es.origin)
	}
	return nil
}

// admit checks where a request comes from, and reads it.
func (es *entities) admit(r *http.Request) (*request, error) {
	if err := es.checkOrigin(r); err != nil {
		return nil, err
	}
	name, err := es.identify(r)
	if err != nil {
		return nil, err
	}
	// No form can send this type, even in a browser that names no origin.
	if media, _, _ := mime.ParseMediaType(r.Header.Get("Content-Type")); media != "application/json" {
		return nil, refuse(http.StatusUnsupportedMediaType, "an action needs the Content-Type application/json")
	}

	x := &request{operator: name}
	body := json.NewDecoder(io.LimitReader(r.Body, largestRequest))
	body.DisallowUnknownFields()
	switch err := body.Decode(x); {
	case err != nil:
		return nil, refuse(http.StatusBadRequest, "read the action: %.200v", err)
	case x.ID == "" || max(len(x.ID), len(x.Verb), len(x.Target), len(x.Error)) > longestName:
		return nil, refuse(http.StatusBadRequest, "an action needs an ID; it, Verb and Target have at most %d bytes",
			longestName)
	case x.Verb != explain.Signal && len(x.Input) > longestReason:
		return nil, refuse(http.StatusBadRequest, "the reason may have at most %d bytes", longestReason)
	}
	x.key, err = parseKey(x.Key)
	return x, err
}
