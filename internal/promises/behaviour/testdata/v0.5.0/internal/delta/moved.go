package delta

import today "github.com/sheaf-go/sheaf/internal/partition/delta"

var Each = today.Each
