//go:build !old

package main

import "github.com/sheaf-go/sheaf/internal/testkit/drill"

const release = drill.Next
