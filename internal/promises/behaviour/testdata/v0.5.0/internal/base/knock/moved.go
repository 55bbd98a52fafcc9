package knock

import today "github.com/sheaf-go/sheaf/internal/record/yieldhint"

type Knocker = today.Asker

const Key = today.Key
