package dialects_test

import (
	"cmp"
	"crypto/hmac"
	"crypto/rand"
	"crypto/rsa"
	"crypto/sha256"
	"crypto/x509"
	"encoding/base64"
	"encoding/json"
	"encoding/pem"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/sheaf-go/sheaf/backend"
)

// keyFile is a way to give a driver a key in a file.
type keyFile struct {
	dialect
	key    func(base, name string) string // content of the file with the key of that name
	config func(t *testing.T, base, file string) backend.Config
	signed func(r *http.Request, name string) bool // whether the request has the signature of that key
	tries  int                                     // requests after which the driver knows that the key was replaced
}

func keyFiles() map[string]keyFile {
	option := func(d dialect, set func(s *backend.Storage, file backend.Secret)) func(*testing.T, string, string) backend.Config {
		return func(_ *testing.T, base, file string) backend.Config {
			c := d.config(base)
			set(&c.Storage, backend.SecretFile(file))
			return c
		}
	}
	awsKey := func(r *http.Request, name string) bool {
		return strings.Contains(r.Header.Get("Authorization"), "Credential="+name+"/")
	}
	s3, azure, gs := s3Dialect(), azureDialect(), gcsDialect()
	return map[string]keyFile{
		"s3": {
			dialect: s3, key: func(_, name string) string { return name }, signed: awsKey, tries: 1,
			config: option(s3, func(s *backend.Storage, file backend.Secret) { s.AccessKey = file }),
		},
		"s3 profile": {
			dialect: s3, signed: awsKey, tries: 2,
			key: func(_, name string) string {
				return fmt.Sprintf("[default]\naws_access_key_id = %s\naws_secret_access_key = %s\n", name, secretKey)
			},
			config: func(t *testing.T, base, file string) backend.Config {
				t.Setenv("AWS_SHARED_CREDENTIALS_FILE", file)
				c := s3.config(base)
				c.Storage.AccessKey, c.Storage.SecretKey = backend.Secret{}, backend.Secret{}
				return c
			},
		},
		"azure": {
			dialect: azure, key: func(_, name string) string { return encode([]byte(name)) }, signed: azureKey, tries: 1,
			config: option(azure, func(s *backend.Storage, file backend.Secret) { s.SecretKey = file }),
		},
		"gcs": {
			dialect: gs, key: serviceAccount, tries: 1,
			config: option(gs, func(s *backend.Storage, file backend.Secret) { s.Credentials = file }),
			signed: func(r *http.Request, name string) bool { return r.Header.Get("Authorization") == "Bearer "+name },
		},
	}
}

// azureKey checks a signature as Azure does.
func azureKey(r *http.Request, name string) bool {
	h := r.Header
	text := []string{r.Method}
	for _, field := range []string{"Content-Encoding", "Content-Language", "Content-Length", "Content-MD5", "Content-Type", "", "If-Modified-Since", "If-Match", "If-None-Match", "If-Unmodified-Since", "Range"} {
		text = append(text, h.Get(field))
	}
	if r.ContentLength > 0 {
		text[3] = fmt.Sprint(r.ContentLength)
	}
	var own []string
	for field := range h {
		if field = strings.ToLower(field); strings.HasPrefix(field, "x-ms-") {
			own = append(own, field+":"+h.Get(field))
		}
	}
	slices.Sort(own)
	text = append(append(text, own...), "/account"+r.URL.EscapedPath())
	for field, values := range r.URL.Query() {
		text[len(text)-1] += "\n" + field + ":" + values[0] // no request here has two
	}
	sum := hmac.New(sha256.New, []byte(name))
	sum.Write([]byte(strings.Join(text, "\n")))
	return h.Get("Authorization") == "SharedKey account:"+base64.StdEncoding.EncodeToString(sum.Sum(nil))
}

// serviceAccount returns a key of Google's form, for which the server at base gives tokens.
func serviceAccount(base, name string) string {
	key, err := rsa.GenerateKey(rand.Reader, 2048)
	if err != nil {
		panic(err)
	}
	text, _ := json.Marshal(map[string]string{
		"type": "service_account", "client_email": "a@b", "token_uri": base + "/token", "private_key_id": name,
		"private_key": string(pem.EncodeToMemory(&pem.Block{Type: "RSA PRIVATE KEY", Bytes: x509.MarshalPKCS1PrivateKey(key)})),
	})
	return string(text)
}

// giveToken answers with a token that has the name of the key and expires at once.
func giveToken(w http.ResponseWriter, r *http.Request) {
	head, _, _ := strings.Cut(r.FormValue("assertion"), ".")
	text, _ := base64.RawURLEncoding.DecodeString(head)
	var signer struct{ Kid string }
	_ = json.Unmarshal(text, &signer)
	w.Header().Set("Content-Type", "application/json")
	fmt.Fprintf(w, `{"access_token": %q, "token_type": "Bearer", "expires_in": 1}`, cmp.Or(signer.Kid, "none"))
}

// TestReplacedKeyIsReadAgain: a key in a file is replaced while the program runs, and the server refuses the old one.
func TestReplacedKeyIsReadAgain(t *testing.T) {
	for name, k := range keyFiles() {
		t.Run(name, func(t *testing.T) {
			s, _ := newServer(t, k.dialect)
			var valid atomic.Value
			h := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				switch {
				case r.URL.Path == "/token":
					giveToken(w, r)
				case k.signed(r, valid.Load().(string)):
					s.ServeHTTP(w, r)
				default:
					w.Header().Set("X-Ms-Request-Id", "1")
					s.say(w, denied)
				}
			}))
			defer h.Close()
			file := filepath.Join(t.TempDir(), "key")
			replace := func(name string) {
				valid.Store(name)
				if err := os.WriteFile(file, []byte(k.key(h.URL, name)), 0o600); err != nil {
					t.Fatal(err)
				}
			}
			replace("old")
			store, err := k.config(t, h.URL, file).Open(t.Context())
			if err != nil {
				t.Fatal(err)
			}
			defer store.Close()
			replace("new")
			for try := range k.tries {
				err = store.Objects().Create(t.Context(), fmt.Sprint("k", try), []byte("x"))
			}
			if err != nil {
				t.Errorf("create %d after the key was replaced: %v", k.tries, err)
			}
		})
	}
}
