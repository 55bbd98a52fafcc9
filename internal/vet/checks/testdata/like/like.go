package like

import (
	"context"

	"github.com/sheaf-go/sheaf/query"
)

const (
	ids      = `SELECT _id FROM "order" o WHERE `
	ofTenant = ids + `o."_id"
		not ilike $1`
)

func wrong(ctx context.Context, db *query.DB, tenant string) {
	_, _ = query.Select[string](ctx, db, ids+`_id LIKE $1`, tenant+"/%") // want `write _tenant = \$1`
	_, _ = query.Select[string](ctx, db, ofTenant, tenant+"/%")          // want `LIKE on _id`
}

func right(ctx context.Context, db *query.DB, tenant string) {
	_, _ = query.Select[string](ctx, db, ids+`_tenant = $1 AND status LIKE 'paid%'`, tenant)
	_, _ = query.Select[string](ctx, db, ids+`customer_id LIKE $1 ORDER BY _id`, "a%")
	_, _ = query.Select[string](ctx, db, ids+`status = '_id like' -- never _id LIKE`)

	//sheaf:ok like this app has no tenants
	_, _ = query.Select[string](ctx, db, ids+`_id LIKE '2027-%'`)
}
