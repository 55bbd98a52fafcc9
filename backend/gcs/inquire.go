package gcs

import (
	"context"
	"path"

	"cloud.google.com/go/storage"
)

// Google's answers to ordinary requests say nothing of the bucket's rules, and the role Storage Object
// User may not read those. So the connection follows one object through its deletion.

// Inquire implements [driver.Inquirer]. It costs a get and two listings. One that fails shows nothing.
func (c *connection) Inquire(ctx context.Context, key string, remove func() error) error {
	key = path.Join(c.prefix, key)
	if !c.askedForExpiry.Swap(true) {
		c.askForExpiry(ctx, key)
	}
	if err := remove(); err != nil {
		return err
	}
	if !c.askedForKept.Swap(true) {
		c.askForKept(ctx, key)
	}
	return nil
}

// askForKept looks for an object that was just deleted, among the soft-deleted ones and the old versions.
func (c *connection) askForKept(ctx context.Context, key string) {
	for _, query := range []storage.Query{{Prefix: key, SoftDeleted: true}, {Prefix: key, Versions: true}} {
		kept, err := c.client.Bucket(c.bucket).Objects(ctx, &query).Next()

		// Only a time of deletion proves it: a server that does not know the query lists live objects.
		if err == nil && (!kept.SoftDeleteTime.IsZero() || !kept.Deleted.IsZero()) {
			c.NoteKept()
		}
	}
}

// askForExpiry reads an object's headers over the XML API, which alone names the date on which a rule
// deletes it. The transport sees them.
func (c *connection) askForExpiry(ctx context.Context, key string) {
	client, err := c.newClient(ctx, storage.WithXMLReads())
	if err != nil {
		return
	}
	defer client.Close()
	if headers, err := client.Bucket(c.bucket).Object(key).NewRangeReader(ctx, 0, 0); err == nil {
		_ = headers.Close()
	}
}
