package main

import (
	"bytes"
	_ "embed"
	"errors"
	"io"
	"net"
	"net/http"
	"net/http/httputil"
	"slices"
	"strings"
)

// killScript is added to the script of the page. The library's page has no such button.
//
//go:embed kill.js
var killScript string

// newFront returns the page of demo watch at an address. It passes requests on to the first member that answers, and takes orders to kill one.
func newFront(address string, ids, monitors []string, kills chan<- int) http.Handler {
	routes := http.NewServeMux()
	routes.Handle("GET /", &httputil.ReverseProxy{
		Rewrite: func(r *httputil.ProxyRequest) { r.Out.URL.Scheme = "http" }, Transport: anyMember(monitors), ModifyResponse: addKillScript,
		ErrorHandler: func(w http.ResponseWriter, _ *http.Request, _ error) {
			http.Error(w, "no member runs just now", http.StatusBadGateway)
		},
	})
	routes.HandleFunc("POST /kill/{member}", func(w http.ResponseWriter, r *http.Request) {
		place := slices.Index(ids, r.PathValue("member"))
		switch {
		case r.Header.Get("Origin") != "http://"+r.Host:
			http.Error(w, "only the demo's own page may kill a member", http.StatusForbidden)
		case place < 0:
			http.Error(w, "no such member", http.StatusNotFound)
		default:
			select {
			case kills <- place:
				w.WriteHeader(http.StatusAccepted)
			case <-r.Context().Done():
			}
		}
	})
	_, port, _ := net.SplitHostPort(address)
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Host != address && r.Host != "localhost:"+port { // another site may have pointed its name here
			http.Error(w, "this page is only at http://"+address+"/", http.StatusForbidden)
			return
		}
		routes.ServeHTTP(w, r)
	})
}

// anyMember sends a request to one address after the other.
type anyMember []string

// RoundTrip implements [http.RoundTripper].
func (addresses anyMember) RoundTrip(r *http.Request) (_ *http.Response, failed error) {
	for _, address := range addresses {
		to := r.Clone(r.Context())
		to.URL.Host = address
		response, err := http.DefaultTransport.RoundTrip(to)
		if err == nil {
			return response, nil
		}
		failed = errors.Join(failed, err)
	}
	return nil, failed
}

func addKillScript(r *http.Response) error {
	if r.Request.URL.Path != "/page.js" || r.StatusCode != http.StatusOK {
		return nil
	}
	script, err := io.ReadAll(r.Body)
	err = errors.Join(err, r.Body.Close())
	r.Body, r.ContentLength = io.NopCloser(io.MultiReader(bytes.NewReader(script), strings.NewReader(killScript))), -1
	r.Header.Del("Content-Length")
	return err
}
