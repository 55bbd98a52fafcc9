// Package gcs links the driver for stores on Google Cloud Storage:
//
//	import _ "github.com/sheaf-go/sheaf/backend/gcs"
//
//	[state]
//	backend = "object_store"
//	url = "gs://bucket/prefix"
//	[state.storage]                                        # omitted options come from the environment
//	credentials = { file = "/run/secrets/account.json" }   # GOOGLE_APPLICATION_CREDENTIALS, gcloud, the machine's account
//	endpoint = "http://127.0.0.1:4443"                     # STORAGE_EMULATOR_HOST, without a scheme; none: Google's
//
// The option credentials takes the key of a service account; the environment may hold any credentials that Google's
// libraries accept. With ?anonymous=true in the URL, requests have no credentials. The same holds with
// STORAGE_EMULATOR_HOST if the config has no endpoint.
//
// Grant the role Storage Object User on the bucket.
//
// docs/operate/storage.md has the settings that every bucket needs. Turn off soft delete, which is
// on by default for seven days, and costly here. Objects that are already deleted stay until their
// retention ends. Lifecycle rules do not remove them, and erasing cannot see them.
//
// To warn of soft delete, versioning and expiry, each start follows one object through its deletion,
// with a get and two listings. Google names the date of expiry only for a rule by age alone.
//
// An object of any size is written in one request.
package gcs
