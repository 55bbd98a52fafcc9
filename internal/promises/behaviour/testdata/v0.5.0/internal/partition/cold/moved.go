package cold

import today "github.com/sheaf-go/sheaf/internal/tables/cold"

type Tuning = today.Tuning
