package backend

import (
	"cmp"
	"slices"
	"time"

	"github.com/sheaf-go/sheaf/vnode"
)

// Kind is the kind of place that holds the state.
type Kind int

// The three backends. The zero Config is in-process.
const (
	KindInProcess   Kind = iota // the memory of this process; nothing is durable
	KindLocal                   // a local path, for one durable instance
	KindObjectStore             // an object store, for any number of instances
)

// Discovery is the way in which instances find each other.
type Discovery int

// The two ways of discovery.
const (
	DiscoveryStatic  Discovery = iota // the config lists the members and their vnodes
	DiscoveryDynamic                  // by gossip, or by a membership that the program provides
)

// Config says where the state is kept and which instances share it. The zero value is valid: in-process, with
// [vnode.DefaultCapacity] vnodes. A Config can be built as a struct, from a TOML file ([Load]) or with the functions
// below. Printing a Config in any form shows no secret.
//
// The tags of the fields say how a file names and uses them:
//   - toml: the key
//   - for: the backends, or the one discovery, that use the key; by default the backends of the table
//   - required: the backend that requires the key
//   - scheme: the schemes of the store URLs that use the key
//   - param: the parameter of a store URL that says the same
type Config struct {
	Backend   Kind      `toml:"backend"`
	Discovery Discovery `toml:"discovery" for:"object_store"`
	Path      string    `toml:"path" for:"local" required:"local"`              // a directory
	URL       string    `toml:"url" for:"object_store" required:"object_store"` // a file://, mem://, s3://, gs:// or azblob:// URL
	// InstanceID is the id of this instance. A local config defaults to "local".
	InstanceID    string `toml:"instance_id" for:"local object_store" required:"object_store"`
	VnodeCapacity int    `toml:"vnode_capacity"` // 1 to 65,535; 0 = 256
	// Vnodes lists the vnodes of this instance; nil = all that no other member lists, empty = none.
	Vnodes         *VnodeList `toml:"vnodes" for:"static"`
	MergerInstance string     `toml:"merger_instance" for:"static"` // empty = the lowest instance id
	// SeedPeers lists, with static discovery, the other members as "id=host:port", and with dynamic discovery gossip
	// addresses as "host:port".
	SeedPeers []string `toml:"seed_peers" for:"object_store"`
	Storage   Storage  `toml:"storage" for:"object_store"`
	Cluster   Cluster  `toml:"-"` // the table [cluster], beside [state]
	// MustExist makes an instance refuse a place without a store, instead of beginning one there. Set it after the first start: a typo
	// in the URL, or a disk that is not mounted, is then an error.
	MustExist bool `toml:"must_exist" for:"local object_store"`
	// Epoch is the time between epochs, unless the program sets its own; at least 1 ms.
	Epoch time.Duration `toml:"epoch"`
	// Memory bounds the keys and states that this instance keeps in memory; by default it keeps all. It reads the others from tables when they are
	// needed. An app with a result cannot have it.
	Memory Size `toml:"memory"`
	// CacheDir is the directory for the local copies of these tables; default "sheaf" in the user's cache directory. Instances may share it.
	CacheDir string `toml:"cache_dir"`

	// FastReplies lets a reply wait for one synced write to the journal, instead of an epoch; see [Disk].
	FastReplies bool `toml:"fast_replies" for:"local"`

	// Journal lets a reply wait for one synced write too, even if it depends on events of a source that no
	// epoch has sealed. After a crash, no epoch is then sealed until the sources are attached again. Without
	// FastReplies, the epoch that seals a reply may begin a second later.
	Journal bool `toml:"journal" for:"local"`

	// Level is the highest level to which Open raises the store: 6, 7 or 8; default 8. Until sheaf
	// finalize, release v0.5.0 can still open a store of level 7, and v0.4.0 one of level 6. The setting
	// matters for a process that runs alone, and for a new store: a cluster keeps its level anyway. It
	// never lowers a level.
	Level int `toml:"level"`

	// RecordsPerSecond bounds the records that the app writes on average, unless the program sets its own bound.
	RecordsPerSecond float64 `toml:"records_per_second"`

	// EraseAfter is the time within which all that was deleted, overwritten or delivered, or has expired,
	// leaves every file of the store; at least 10 s. It costs two rewrites of the state in that time.
	// By default such data stays until its space is needed.
	EraseAfter time.Duration `toml:"erase_after"`
}

// Storage holds the address of an object store and the credentials for it. Empty fields are taken from the provider's
// usual environment.
type Storage struct {
	Endpoint     string `toml:"endpoint" scheme:"s3 gs azblob" param:"endpoint"` // base URL of a server with the provider's protocol; azblob: including the account
	Region       string `toml:"region" scheme:"s3" param:"region"`
	PathStyle    bool   `toml:"path_style" scheme:"s3" param:"use_path_style"` // the bucket is in the path, not in the host name
	AccessKey    Secret `toml:"access_key" scheme:"s3 azblob"`                 // s3: access key id; azblob: account name
	SecretKey    Secret `toml:"secret_key" scheme:"s3 azblob"`                 // s3: secret access key; azblob: account key
	SessionToken Secret `toml:"session_token" scheme:"s3 azblob"`              // s3: session token; azblob: shared access signature
	Credentials  Secret `toml:"credentials" scheme:"gs"`                       // service account key, JSON
}

// Cluster configures the connections to other instances.
type Cluster struct {
	Name      string  `toml:"name"`                 // name of the cluster; instances of other clusters are refused; default "sheaf"
	Listen    string  `toml:"listen"`               // address of the transport, "host:port"; default "127.0.0.1:7070"
	Advertise string  `toml:"advertise"`            // address that the others dial; default: the address that Listen was bound to
	Zone      string  `toml:"zone"`                 // failure domain
	Weight    int     `toml:"weight" for:"dynamic"` // share of the vnodes relative to the others, 1 to 1,000; default 1
	Balance   Balance `toml:"balance" for:"dynamic"`
	// Standby keeps a copy of the vnodes that this member would inherit from a lost one, about a second
	// old. That doubles the memory for states, and the disk for tables, and adds reads of the store.
	Standby bool `toml:"standby" for:"dynamic"`
	// QuickSuspicion lets members that both have it take each other for lost after 0.5 s of silence
	// instead of 2.5 s. A shorter silence that ends raises that time for some minutes.
	QuickSuspicion bool `toml:"quick_suspicion" for:"dynamic"`
	// Insecure allows connections off loopback without TLS and gossip without a key (I12). Without TLS, on loopback
	// too, a peer does not prove its identity: a process that presents the instance id and the incarnation of a live
	// member is taken for that member.
	Insecure bool   `toml:"insecure"`
	TLS      TLS    `toml:"tls"`
	Gossip   Gossip `toml:"gossip" for:"dynamic"`
	Limits   Limits `toml:"limits" for:"in_process local object_store"`
}

// Balance says what a dynamic assignment balances first.
type Balance int

// The two balances.
const (
	BalanceMember Balance = iota // number of vnodes per member
	BalanceZone                  // number of vnodes per zone, then per member
)

// TLS names the PEM files for mutual TLS between instances: all of them or none.
type TLS struct {
	Cert string `toml:"cert"`
	Key  string `toml:"key"`
	CA   string `toml:"ca"`
	// Name is the form of the names in certificates, with {id} for the instance id, or for "client": a DNS name such as
	// "{id}.app.ns.svc.cluster.local", or a URI such as "spiffe://example.org/app/{id}"; default "{id}".
	Name string `toml:"name"`
}

// Gossip configures dynamic discovery, unless the program provides a membership itself.
type Gossip struct {
	Listen    string `toml:"listen"`    // "host:port"; default "127.0.0.1:7946"
	Advertise string `toml:"advertise"` // address that the others are given; default: the address that Listen was bound to
	KeyFile   string `toml:"key_file"`  // file with the key that all members share
}

// Limits bounds the memory for waiting events and messages (I8), in bytes.
type Limits struct {
	InFlight Size `toml:"in_flight"` // bytes that wait for a peer; default 64MiB. Of them, a source or producer uses at most 4 to 16MiB
	History  Size `toml:"history"`   // unsealed events that a producer keeps, with the memory that they refer to; default 256MiB
	Message  Size `toml:"message"`   // largest event between instances, at most InFlight; default 16MiB, or that
}

// InProcess returns a config that keeps the state in memory, so that it ends with the process.
func InProcess() Config { return Config{} }

// Disk returns a config that keeps the state in a directory, for one process. A reply waits for one synced
// write to the journal, and an epoch seals it about 50 ms later. Only a reply from a vnode with unsealed
// events of a source waits for that epoch.
//
// After a crash, start the program once before a backup or a view reads the store. Disk and [Local] open
// each other's stores.
func Disk(path string) Config { return Config{Backend: KindLocal, Path: path, FastReplies: true} }

// Local is [Disk] without a journal, so each reply waits for an epoch. It is short for an object store at
// file://path with instance id "local": each of the two opens what the other wrote.
func Local(path string) Config { return Config{Backend: KindLocal, Path: path} }

// ObjectStore returns a config that keeps the state in a store that other instances may share.
func ObjectStore(url, instanceID string) Config {
	return Config{Backend: KindObjectStore, URL: url, InstanceID: instanceID}
}

// Clone returns a deep copy of c.
func (c Config) Clone() Config {
	c.SeedPeers = slices.Clone(c.SeedPeers)
	if c.Vnodes != nil {
		c.Vnodes = ListVnodes(*c.Vnodes...)
	}
	return c
}

// storeURL returns the place of the state as a URL, also for the backends without one.
func (c Config) storeURL() (StoreURL, error) {
	switch c.Backend {
	case KindLocal:
		return StoreURL{Scheme: "file", Dir: c.Path}, nil
	case KindObjectStore:
		return ParseURL(c.URL)
	default:
		return StoreURL{Scheme: "mem"}, nil
	}
}

// LocalDir returns the directory that holds the state; false if the state is not in a file system.
func (c Config) LocalDir() (string, bool) {
	u, err := c.storeURL()
	return u.Dir, err == nil && u.Scheme == "file"
}

// Capacity returns the number of vnodes.
func (c Config) Capacity() int { return cmp.Or(c.VnodeCapacity, vnode.DefaultCapacity) }

// Instance returns the id of this instance; "local" if the config has none.
func (c Config) Instance() string { return cmp.Or(c.InstanceID, "local") }

// WithDefaults fills in the empty fields. Advertise stays empty, since only the listener knows its address.
func (c Cluster) WithDefaults() Cluster {
	c.Name = cmp.Or(c.Name, "sheaf")
	c.Listen = cmp.Or(c.Listen, "127.0.0.1:7070")
	c.Weight = cmp.Or(c.Weight, 1)
	c.Gossip.Listen = cmp.Or(c.Gossip.Listen, "127.0.0.1:7946")
	c.Limits = c.Limits.WithDefaults()
	return c
}

// WithDefaults fills in the empty fields.
func (l Limits) WithDefaults() Limits {
	l.InFlight = cmp.Or(l.InFlight, 64<<20)
	l.History = cmp.Or(l.History, 256<<20)
	l.Message = cmp.Or(l.Message, min(16<<20, l.InFlight))
	return l
}
