package erase

import today "github.com/sheaf-go/sheaf/internal/erase"

var Through = today.Through
