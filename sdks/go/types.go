package dsdn

// ConnectOptions are the options of Connect.
type ConnectOptions struct {
	Home     string       `json:"home,omitempty"`
	Join     string       `json:"join,omitempty"`
	KeyFile  string       `json:"key_file,omitempty"`
	Space    int          `json:"space,omitempty"`
	Timeout  int          `json:"timeout,omitempty"` // seconds without progress after which a call fails
	GasPrice uint64       `json:"gas_price,string,omitempty"`
	Gateway  string       `json:"gateway,omitempty"`
	Full     bool         `json:"full,omitempty"` // verify the whole log instead of trusting the validators
	Warn     func(string) `json:"-"`              // receives warnings. By default they go to the standard logger

	// Network is the name that the network must have. A home without one joins it.
	Network string `json:"network,omitempty"`
	// ReadBudget is the most that downloads may cost in a month, in base units. 1 pays nothing.
	ReadBudget uint64 `json:"read_budget,string,omitempty"`
}

// SendOptions are the options of Send.
type SendOptions struct {
	Soft bool `json:"soft,omitempty"` // return once the sequencer has promised the transaction a place
}

// UploadOptions are the options of Upload and UploadFile.
type UploadOptions struct {
	Public  bool     `json:"public,omitempty"`
	Cipher  string   `json:"cipher,omitempty"`
	Copies  int      `json:"copies,omitempty"`
	Days    int      `json:"days,omitempty"`
	Type    string   `json:"type,omitempty"`
	Readers []string `json:"readers,omitempty"`
	Erasure string   `json:"erasure,omitempty"`
	Lock    string   `json:"lock,omitempty"` // a duration, as for Lock
	Tier    string   `json:"tier,omitempty"`

	AllowSecrets bool `json:"allow_secrets,omitempty"` // publish also what the check for secrets refuses
}

// LockOptions are the options of Lock.
type LockOptions struct {
	MaxFee uint64 `json:"max_fee,omitempty,string"`
	DryRun bool   `json:"dry_run,omitempty"`
}

// Lock is the retention lock of a single file.
type Lock struct {
	ID       string
	LockedMs int64  `json:"locked_ms"`      // when it ends, since 1970
	MaxFee   uint64 `json:"max_fee,string"` // the most that it cost
}

// DownloadOptions are the options of Download and DownloadFile.
type DownloadOptions struct {
	Owner   string `json:"owner,omitempty"`
	Offset  int64  `json:"offset,omitempty"`
	Length  int64  `json:"length,omitempty"`
	Replace bool   `json:"replace,omitempty"` // overwrite an existing local file
}

// DeleteOptions are the options of Delete.
type DeleteOptions struct {
	All bool `json:"all,omitempty"` // every version
}

// PutOptions are the options of Put and PutFile.
type PutOptions struct {
	Public bool   `json:"public,omitempty"`
	Cipher string `json:"cipher,omitempty"`
	Copies int    `json:"copies,omitempty"`
	Days   int    `json:"days,omitempty"`
	Type   string `json:"type,omitempty"`
	Flush  *bool  `json:"flush,omitempty"` // nil means true. With false, a later Flush publishes the write
	Force  bool   `json:"force,omitempty"` // keep no conflict copy, and accept an empty pipe

	AllowSecrets bool `json:"allow_secrets,omitempty"` // publish also what the check for secrets refuses
}

// GetOptions are the options of Get and GetFile.
type GetOptions struct {
	Offset  int64 `json:"offset,omitempty"`
	Length  int64 `json:"length,omitempty"`
	Replace bool  `json:"replace,omitempty"` // overwrite an existing local file
}

// ListOptions are the options of List.
type ListOptions struct {
	Bucket    string `json:"bucket,omitempty"`
	Prefix    string `json:"prefix,omitempty"`
	Recursive bool   `json:"recursive,omitempty"`
}

// RemoveOptions are the options of Remove.
type RemoveOptions struct {
	Recursive bool  `json:"recursive,omitempty"`
	Flush     *bool `json:"flush,omitempty"` // as for Put
}

// SyncOptions are the options of Sync.
type SyncOptions struct {
	Public   bool     `json:"public,omitempty"`
	Cipher   string   `json:"cipher,omitempty"`
	Copies   int      `json:"copies,omitempty"`
	Days     int      `json:"days,omitempty"`
	Delete   bool     `json:"delete,omitempty"`
	Checksum bool     `json:"checksum,omitempty"`
	DryRun   bool     `json:"dry_run,omitempty"`
	Exclude  []string `json:"exclude,omitempty"`
	Force    bool     `json:"force,omitempty"` // keep no conflict copies
	NoIgnore bool     `json:"no_ignore,omitempty"`

	ExcludeFrom string `json:"exclude_from,omitempty"` // a file of patterns

	AllowSecrets bool `json:"allow_secrets,omitempty"` // publish also what the check for secrets refuses
}

// DeployOptions are the options of Deploy.
type DeployOptions struct {
	Name   string `json:"name,omitempty"`
	Public bool   `json:"public,omitempty"`
	Days   int    `json:"days,omitempty"`
	Force  bool   `json:"force,omitempty"`
	// On names the operators or nodes that may run a service, as --on does.
	On []string `json:"on,omitempty"`
}

// Audience says who can read a run: its program, its data and its result.
type Audience string

// A run needs one of these.
const (
	Public  Audience = "public"  // anybody
	Private Audience = "private" // the operators of its nodes
	Local   Audience = "local"   // it runs on this machine
)

// RunOptions are the options of Run.
type RunOptions struct {
	Audience Audience `json:"audience,omitempty"`
	On       []string `json:"on,omitempty"` // the operators of a private run, as for `dsdn run --on`

	Input     []byte            `json:"-"`
	InputPath string            `json:"input_path,omitempty"`
	Args      []string          `json:"args,omitempty"`
	Env       map[string]string `json:"env,omitempty"`
	Dirs      []string          `json:"dirs,omitempty"`   // local folders, or those of buckets
	Output    string            `json:"output,omitempty"` // a bucket's folder, to which Wait commits /data and standard output
	Priority  string            `json:"priority,omitempty"`
	Seed      string            `json:"seed,omitempty"`
	Time      int64             `json:"time,omitempty"`
	Nodes     int               `json:"nodes,omitempty"`
	Steps     uint64            `json:"steps,omitempty"`
	Seconds   int               `json:"seconds,omitempty"`
	Processes int               `json:"processes,omitempty"`
	Memory    int               `json:"memory,omitempty"`
	Copies    int               `json:"copies,omitempty"`
	Days      int               `json:"days,omitempty"`
	MaxFee    uint64            `json:"max_fee,string,omitempty"`

	AllowSecrets bool `json:"allow_secrets,omitempty"` // publish also what the check for secrets refuses

	// These are for scripts and images.
	Mode           string `json:"mode,omitempty"` // "exact" or "fast"
	Requirements   string `json:"requirements,omitempty"`
	Base           string `json:"base,omitempty"`
	ImagePublisher string `json:"image_publisher,omitempty"`
}

// Sent describes a transaction that was applied or promised.
type Sent struct {
	Outcome string // "applied", or "unknown" if Soft is set
	Nonce   uint64 `json:",string"`
	Soft    *Promise
}

// Promise names a soft batch.
type Promise struct {
	Sequence uint64
	Hash     string
}

// File describes a single file.
type File struct {
	ID        string
	Name      string
	Size      int64
	Public    bool
	MediaType string `json:"media_type"`
	SHA256    string
}

// FileStatus counts the copies of a single file on nodes that respond.
type FileStatus struct {
	ID           string
	Deleted      bool
	CopiesWanted int `json:"copies_wanted"`
	Copies       int
	Zones        int
	Operators    int
	LockedMs     int64 `json:"locked_ms"` // when its lock ends; 0: it has none
}

// Entry is a key, a single file or a bucket.
type Entry struct {
	Type     string // "file", "folder", "link" or "bucket"
	Name     string
	Key      string
	ID       string
	Size     int64
	TimeMs   int64 `json:"time_ms"` // since 1970
	Address  string
	ETag     string
	State    string
	LockedMs int64 `json:"locked_ms"`
	Public   bool
}

// Summary says what was written to or read from a bucket.
type Summary struct {
	Bucket, ID, URL                                               string
	Bytes                                                         int64
	Copied, Updated, Moved, Deleted, Unchanged, Failed, Conflicts int
}

// WorkloadStatus is the state of a workload.
type WorkloadStatus struct {
	ID     string
	State  string // "queued", "running", "ended", "done", "failed" or "cancelled"
	Reason string // why it failed
}

// Result is what a program produced.
type Result struct {
	Output, Log []byte
	ExitCode    int // -1 if the program did not exit
	Steps       uint64
}

// Deployment describes a deployed project.
type Deployment struct {
	Name, ID, URL, Workload string
	Intent                  struct{ Type, Priority, Visibility string }
	Files, Bytes            int64
	Output, Log             []byte `json:"-"` // from Deploy: of a batch project's run
}

// Status lists deployments and workloads.
type Status struct {
	Deployments []Deployment
	Workloads   []WorkloadStatus
}
