package backend

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"strconv"

	"gocloud.dev/blob"

	"github.com/sheaf-go/sheaf/backend/internal/driver"
)

// onServer opens a store on a server. It sends no request to the bucket yet.
func (c Config) onServer(ctx context.Context, h home) (*Store, error) {
	remote, err := h.connect(ctx, c.target(h.url))
	if err != nil {
		return nil, connectError(err)
	}
	objects, err := remote.Bucket()
	if err != nil {
		return nil, errors.Join(connectError(err), remote.Close())
	}
	if h.url.Prefix != "" {
		objects = blob.PrefixedBucket(objects, h.url.Prefix+"/")
	}
	s := c.newStore(objects)
	s.remote = remote
	if h.url.Scheme == "azblob" {
		s.dirs = &directories{}
	}
	return s, nil
}

// connectError keeps only the text of an error from a cloud's library, as [serverError] does.
func connectError(err error) error { return &serverError{text: hideTokens(err.Error())} }

// target returns the part of the config that a driver needs. Validation has refused settings that are given twice.
func (c Config) target(u StoreURL) driver.Target {
	query := maps.Clone(u.Query)
	if c.Storage.PathStyle {
		query.Set("use_path_style", strconv.FormatBool(true))
	}
	t := driver.Target{
		Bucket:   u.Bucket,
		Prefix:   u.Prefix,
		Query:    query,
		Endpoint: cmp.Or(c.Storage.Endpoint, query.Get("endpoint")),
		Region:   cmp.Or(c.Storage.Region, query.Get("region")),
	}
	query.Del("endpoint")
	query.Del("region")
	for field, s := range map[*func() (string, error)]Secret{
		&t.AccessKey: c.Storage.AccessKey, &t.SecretKey: c.Storage.SecretKey,
		&t.SessionToken: c.Storage.SessionToken, &t.Credentials: c.Storage.Credentials,
	} {
		if !s.IsZero() {
			*field = s.Reveal
		}
	}
	return t
}
