package agenda

import today "github.com/sheaf-go/sheaf/internal/entities/agenda"

type Filter = today.Filter

var (
	Await         = today.Await
	CheckCallType = today.CheckCallType
	Find          = today.Find
	Order         = today.Order
	Read          = today.Read
	Resume        = today.Resume
)
