//go:build tidy

package tidy

import (
	_ "github.com/sheaf-go/sheaf/actors/bridge"
	_ "github.com/sheaf-go/sheaf/backend/azure"
	_ "github.com/sheaf-go/sheaf/backend/gcs"
	_ "github.com/sheaf-go/sheaf/backend/s3"
	_ "github.com/sheaf-go/sheaf/bench"
	_ "github.com/sheaf-go/sheaf/bench/report"
	_ "github.com/sheaf-go/sheaf/cmd/demo"
	_ "github.com/sheaf-go/sheaf/cmd/sheaf"
	_ "github.com/sheaf-go/sheaf/cmd/sheafvet"
	_ "github.com/sheaf-go/sheaf/connect/files"
	_ "github.com/sheaf-go/sheaf/connect/kafka"
	_ "github.com/sheaf-go/sheaf/connect/natsjs"
	_ "github.com/sheaf-go/sheaf/connect/protocluster"
	_ "github.com/sheaf-go/sheaf/connect/web"
	_ "github.com/sheaf-go/sheaf/monitor"
	_ "github.com/sheaf-go/sheaf/query/sqlite"
	_ "github.com/sheaf-go/sheaf/service"
	_ "github.com/sheaf-go/sheaf/sheaftest"
)
