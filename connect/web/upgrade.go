package web

import (
	"bufio"
	"errors"
	"fmt"
	"net"
	"net/http"
	"strings"
)

// This file decides whether a request gets a WebSocket.

// wantsSocket also holds if a proxy has dropped the header Upgrade.
func wantsSocket(r *http.Request) bool {
	return asksForUpgrade(r) || r.Header.Get("Sec-Websocket-Key") != ""
}

func asksForUpgrade(r *http.Request) bool {
	return strings.EqualFold(r.Header.Get("Upgrade"), "websocket")
}

var (
	errNoUpgrade = errors.New("the request for a WebSocket has no header Upgrade: " +
		"let your proxy pass Upgrade and Connection on, over HTTP/1.1")
	errNoHijack = errors.New("the response cannot become a WebSocket: " +
		"give the ResponseWriter of your middleware the method Unwrap() http.ResponseWriter")
)

// checkUpgrade returns the response to a request that gets no socket, and the reason for the log.
func checkUpgrade(w http.ResponseWriter, r *http.Request) (refusal *result, why error) {
	switch {
	case !asksForUpgrade(r):
		return invalid(http.StatusUpgradeRequired, errNoUpgrade.Error()), errNoUpgrade
	case !allowsOrigin(w, r):
		const text = "a page of %.200s may open no WebSocket to %.200s: let your proxy pass the header Host on, " +
			"with its port, or allow that origin with credentials in your CORS middleware"
		refusal = &result{Status: http.StatusForbidden, Code: "denied", Detail: "the page has another origin"}
		return refusal, fmt.Errorf(text, r.Header.Get("Origin"), r.Host)
	case !canHijack(w):
		const detail = "the server cannot open a WebSocket, and its log has the reason"
		return &result{Status: http.StatusInternalServerError, Code: "fault", Detail: detail}, errNoHijack
	}
	return nil, nil
}

// allowsOrigin applies the rule of CORS for a request with cookies. A browser sends those with the
// handshake of any page, and lets the page read whatever follows.
func allowsOrigin(w http.ResponseWriter, r *http.Request) bool {
	origin := r.Header.Get("Origin")
	if origin == "" { // the client is no browser, and has no cookies but its own
		return true
	}

	// A page cannot add a header to a handshake, so only a proxy can have named that host.
	forwarded, _, _ := strings.Cut(r.Header.Get("X-Forwarded-Host"), ",")
	_, host, _ := strings.Cut(origin, "://")
	if host != "" && (strings.EqualFold(host, r.Host) || strings.EqualFold(host, forwarded)) {
		return true
	}
	cors := w.Header()
	return cors.Get("Access-Control-Allow-Origin") == origin && cors.Get("Access-Control-Allow-Credentials") == "true"
}

// canHijack searches as [http.ResponseController.Hijack] does.
func canHijack(w http.ResponseWriter) bool {
	for {
		switch writer := w.(type) {
		case http.Hijacker:
			return true
		case interface{ Unwrap() http.ResponseWriter }:
			w = writer.Unwrap()
		default:
			return false
		}
	}
}

// handover is a ResponseWriter that notes the connection which it hands over. Package websocket does not
// reveal that, and only a deadline on it can cut a closing handshake short.
type handover struct {
	http.ResponseWriter
	conn net.Conn
}

// Hijack implements [http.Hijacker].
func (h *handover) Hijack() (net.Conn, *bufio.ReadWriter, error) {
	if late, is := h.ResponseWriter.(interface{ WriteHeaderNow() }); is { // Gin holds the status back
		late.WriteHeaderNow()
	}
	conn, buffers, err := http.NewResponseController(h.ResponseWriter).Hijack()
	h.conn = conn
	return conn, buffers, err
}
