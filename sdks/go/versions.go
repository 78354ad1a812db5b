package dsdn

import "context"

// Version is a version of a key, or a delete marker.
type Version struct {
	Key, ETag      string
	VersionID      string `json:"version_id"` // empty if only a kept commit has it
	Generation     uint64 // of that commit
	Latest, Marker bool
	Size           int64
	TimeMs         int64  `json:"time_ms"` // of the write
	LockMode       string `json:"lock_mode"`
	LockedMs       int64  `json:"locked_ms"`
	LegalHold      bool   `json:"legal_hold"`
}

// Restoration counts the keys that Undelete or Restore has looked at.
type Restoration struct {
	Restored, Deleted, Skipped, Newer int
	Undo                              string // the moment before, for Restore; empty if there is none
}

// VersionsOptions are the options of Versions.
type VersionsOptions struct {
	Prefix  string `json:"prefix,omitempty"`  // a key or a folder
	Deleted bool   `json:"deleted,omitempty"` // only the last version of each deleted key
}

// RemoveVersionOptions are the options of RemoveVersion.
type RemoveVersionOptions struct {
	BypassGovernance bool  `json:"bypass_governance,omitempty"`
	Flush            *bool `json:"flush,omitempty"` // as for Put
}

// UndeleteOptions are the options of Undelete.
type UndeleteOptions struct {
	VersionID string `json:"version_id,omitempty"` // make a copy of this version the current one
	DryRun    bool   `json:"dry_run,omitempty"`
}

// RestoreOptions are the options of Restore.
type RestoreOptions struct {
	Prefix string `json:"prefix,omitempty"` // a key or a folder
	Delete bool   `json:"delete,omitempty"` // delete the keys that did not exist then
	DryRun bool   `json:"dry_run,omitempty"`
}

// SetVersioning sets a bucket's versioning to "on" or "suspended". With "on", a missing bucket is created.
func (c *Client) SetVersioning(ctx context.Context, bucket, state string) error {
	_, err := call[struct{}](ctx, c, request{operation: "versioning", arguments: fields{"bucket": bucket, "state": state}})
	return err
}

// Versions lists versions and delete markers by key, the newest first.
func (c *Client) Versions(ctx context.Context, bucket string, options *VersionsOptions) ([]Version, error) {
	result, err := call[struct{ Entries []Version }](ctx, c, request{operation: "versions", arguments: fields{"bucket": bucket}, options: options})
	return result.Entries, err
}

// GetVersion is Get for one version.
func (c *Client) GetVersion(ctx context.Context, bucket, key, id string, options *GetOptions) ([]byte, error) {
	return c.read(ctx, request{operation: "get", arguments: fields{"bucket": bucket, "key": key, "version_id": id}, options: options})
}

// GetVersionFile is GetVersion into a local file.
func (c *Client) GetVersionFile(ctx context.Context, bucket, key, id, path string, options *GetOptions) (Entry, error) {
	return call[Entry](ctx, c, request{operation: "get", arguments: fields{"bucket": bucket, "key": key, "version_id": id, "path": path}, options: options})
}

// RemoveVersion removes a version or a delete marker.
func (c *Client) RemoveVersion(ctx context.Context, bucket, key, id string, options *RemoveVersionOptions) error {
	_, err := call[struct{}](ctx, c, request{operation: "remove", arguments: fields{"bucket": bucket, "key": key, "version_id": id}, options: options})
	return err
}

// Undelete brings back a deleted key, the deleted keys of a folder that ends with a slash, or with "" a whole bucket.
func (c *Client) Undelete(ctx context.Context, bucket, key string, options *UndeleteOptions) (Restoration, error) {
	return call[Restoration](ctx, c, request{operation: "undelete", arguments: fields{"bucket": bucket, "key": key}, options: options})
}

// Restore makes an earlier state current again, in one commit. at is a time, a snapshot, "seq:N" or "commit:N".
func (c *Client) Restore(ctx context.Context, bucket, at string, options *RestoreOptions) (Restoration, error) {
	return call[Restoration](ctx, c, request{operation: "restore", arguments: fields{"bucket": bucket, "at": at}, options: options})
}
