//go:build !v2

package main

import (
	"net/http"
	"time"

	"github.com/sheaf-go/sheaf/entity"
	"github.com/sheaf-go/sheaf/saga"
)

const version = 1

type (
	kinds struct {
		Customer *Customer
		Order    *Order
	}
	Customer struct{ Cents, Spent int }
	Order    struct {
		Saga     saga.State
		Customer string
		Cents    int
		Parcel   string
	}
)

func parts() []entity.Part {
	return []entity.Part{saga.New(time.Hour, payment, confirmation, shipment)}
}

func addRoutes(*http.ServeMux, *entity.Instance[kinds]) {}
