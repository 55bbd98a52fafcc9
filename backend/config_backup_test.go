package backend_test

import (
	"errors"
	"fmt"
	"reflect"
	"strings"
	"testing"

	"github.com/sheaf-go/sheaf/backend"
)

const localState = "[state]\nbackend = \"local\"\npath = \"data\"\n"

func TestLocalStoreHasTheCredentialsOfItsBackup(t *testing.T) {
	t.Parallel()
	const keys = "backup = \"s3://b/p\"\nrestore_if_empty = true\n[state.storage]\naccess_key = { env = \"KEY\" }\n"
	c, err := backend.Parse([]byte(localState + keys + `secret_key = "hunter2"`))
	if err != nil || c.Backup != "s3://b/p" || !c.RestoreIfEmpty {
		t.Fatalf("got %v, %v", c, err)
	}
	if text := fmt.Sprintf("%v %#v", c, c); strings.Contains(text, "hunter2") {
		t.Errorf("the secret is printed: %s", text)
	}
	c.Storage.SecretKey = backend.SecretFile("secret")
	text, err := c.Encode()
	if again, _ := backend.Parse(text); err != nil || !reflect.DeepEqual(again, c) {
		t.Errorf("%v is written as %s (%v)", c, text, err)
	}
}

func TestWrongKeysOfTheBackupAreNamed(t *testing.T) {
	t.Parallel()
	const inBucket = "[state]\nbackend = \"object_store\"\nurl = \"s3://b\"\ninstance_id = \"a\"\n"
	for _, c := range []struct{ file, key, says string }{
		{inBucket + `backup = "s3://other"`, "state.backup", "run sheaf backup regularly"},
		{"[state]\nbackend = \"in_process\"\nbackup = \"copy\"", "state.backup", `set state.backend = "local"`},
		{localState + "restore_if_empty = true", "state.backup", "is missing with state.restore_if_empty"},
		{localState + `backup = "~/copy"`, "state.backup", "only a shell"},
		{localState + `backup = "ftp://host"`, "state.backup", "unknown scheme"},
		{localState + `backup = "s3://b?secret=hunter2"`, "state.backup", "takes no parameters"},
		{localState + "backup = \"copy\"\nstorage.region = \"x\"", "state.storage.region", "does not go with"},
		{localState + "backup = \"gs://b\"\nstorage.region = \"x\"", "state.storage.region", `state.backup = "gs://b"`},
		{localState + "backup = \"s3://b\"\nstorage.access_key = \"x\"", "state.storage.secret_key", "both or none"},
	} {
		_, err := backend.Parse([]byte(c.file))
		wrong, is := errors.AsType[*backend.ConfigError](err)
		text := fmt.Sprint(err)
		if !is || wrong.Key != c.key || !strings.Contains(text, c.says) || strings.Contains(text, "hunter2") {
			t.Errorf("%s\ngot %v, want an error of %s with %q", c.file, err, c.key, c.says)
		}
	}
}
