package dsdn

import "context"

func call[Result any](ctx context.Context, c *Client, r request) (result Result, err error) {
	err = c.do(ctx, r, &result)
	return result, err
}

// content makes a nil slice mean an empty file.
func content(data []byte) []byte {
	if data == nil {
		return []byte{}
	}
	return data
}

func (c *Client) read(ctx context.Context, r request) (data []byte, err error) {
	r.outputs = map[string]*[]byte{"data": &data}
	if err = c.do(ctx, r, &struct{}{}); err != nil {
		return nil, err
	}
	return data, nil
}

// Balance returns what an account can spend. An empty owner is the client's own key.
func (c *Client) Balance(ctx context.Context, owner string) (uint64, error) {
	options := struct {
		Owner string `json:"owner,omitempty"`
	}{owner}
	result, err := call[struct {
		Balance uint64 `json:",string"`
	}](ctx, c, request{operation: "balance", options: options})
	return result.Balance, err
}

// Send submits events, a JSON object or an array of them, as one transaction.
func (c *Client) Send(ctx context.Context, events []byte, options *SendOptions) (Sent, error) {
	return call[Sent](ctx, c, request{operation: "send", options: options, input: events})
}

// Upload stores a single file, encrypted unless Public is set.
func (c *Client) Upload(ctx context.Context, name string, data []byte, options *UploadOptions) (File, error) {
	return call[File](ctx, c, request{operation: "upload", arguments: fields{"name": name}, options: options, input: content(data)})
}

// UploadFile is Upload from a local file.
func (c *Client) UploadFile(ctx context.Context, name, path string, options *UploadOptions) (File, error) {
	return call[File](ctx, c, request{operation: "upload", arguments: fields{"name": name, "path": path}, options: options})
}

// Download returns the single file with this name or ID.
func (c *Client) Download(ctx context.Context, name string, options *DownloadOptions) ([]byte, error) {
	return c.read(ctx, request{operation: "download", arguments: fields{"name": name}, options: options})
}

// DownloadFile is Download into a local file.
func (c *Client) DownloadFile(ctx context.Context, name, path string, options *DownloadOptions) (File, error) {
	return call[File](ctx, c, request{operation: "download", arguments: fields{"name": name, "path": path}, options: options})
}

// Delete deletes a single file and returns the number of versions deleted.
func (c *Client) Delete(ctx context.Context, name string, options *DeleteOptions) (int, error) {
	result, err := call[Summary](ctx, c, request{operation: "remove", arguments: fields{"name": name}, options: options})
	return result.Deleted, err
}

// Lock prepays a single file's rent and keeps anyone from deleting it, for a duration such as "90d". It cannot be undone.
func (c *Client) Lock(ctx context.Context, name, duration string, options *LockOptions) (Lock, error) {
	return call[Lock](ctx, c, request{operation: "lock", arguments: fields{"name": name, "duration": duration}, options: options})
}

// FileStatus counts the copies of a single file.
func (c *Client) FileStatus(ctx context.Context, name string) (FileStatus, error) {
	return call[FileStatus](ctx, c, request{operation: "status", arguments: fields{"file": name}})
}

// Put stores data under a key. A missing bucket is created.
func (c *Client) Put(ctx context.Context, bucket, key string, data []byte, options *PutOptions) (Summary, error) {
	return call[Summary](ctx, c, request{operation: "put", arguments: fields{"bucket": bucket, "key": key}, options: options, input: content(data)})
}

// PutFile is Put from a local file.
func (c *Client) PutFile(ctx context.Context, bucket, key, path string, options *PutOptions) (Summary, error) {
	return call[Summary](ctx, c, request{operation: "put", arguments: fields{"bucket": bucket, "key": key, "path": path}, options: options})
}

// Get returns the content of a key.
func (c *Client) Get(ctx context.Context, bucket, key string, options *GetOptions) ([]byte, error) {
	return c.read(ctx, request{operation: "get", arguments: fields{"bucket": bucket, "key": key}, options: options})
}

// GetFile is Get into a local file.
func (c *Client) GetFile(ctx context.Context, bucket, key, path string, options *GetOptions) (Entry, error) {
	return call[Entry](ctx, c, request{operation: "get", arguments: fields{"bucket": bucket, "key": key, "path": path}, options: options})
}

// List returns the keys of a bucket or, without one, the client's single files and buckets.
func (c *Client) List(ctx context.Context, options *ListOptions) ([]Entry, error) {
	result, err := call[struct{ Entries []Entry }](ctx, c, request{operation: "list", options: options})
	return result.Entries, err
}

// Remove removes a key and returns the number of keys removed.
func (c *Client) Remove(ctx context.Context, bucket, key string, options *RemoveOptions) (int, error) {
	result, err := call[Summary](ctx, c, request{operation: "remove", arguments: fields{"bucket": bucket, "key": key}, options: options})
	return result.Deleted, err
}

// Sync copies what differs between a folder and an address such as dsdn://photos/2026.
func (c *Client) Sync(ctx context.Context, source, destination string, options *SyncOptions) (Summary, error) {
	return call[Summary](ctx, c, request{operation: "sync", arguments: fields{"source": source, "destination": destination}, options: options})
}

// Flush publishes the writes that were made with Flush set to false, and returns how many lost to another writer.
func (c *Client) Flush(ctx context.Context) (conflicts int, err error) {
	result, err := call[Summary](ctx, c, request{operation: "flush"})
	return result.Conflicts, err
}

// ForceFlush is like Flush, but only warns of an S3 gateway that cannot be asked.
func (c *Client) ForceFlush(ctx context.Context) (conflicts int, err error) {
	result, err := call[Summary](ctx, c, request{operation: "flush", arguments: fields{"force": true}})
	return result.Conflicts, err
}

// Deploy builds and deploys the project in a folder.
func (c *Client) Deploy(ctx context.Context, path string, options *DeployOptions) (result Deployment, err error) {
	outputs := map[string]*[]byte{"output": &result.Output, "log": &result.Log}
	err = c.do(ctx, request{operation: "deploy", arguments: fields{"path": path}, options: options, outputs: outputs}, &result)
	return result, err
}

// Deployment returns the deployment of that name.
func (c *Client) Deployment(ctx context.Context, name string) (Deployment, error) {
	return call[Deployment](ctx, c, request{operation: "status", arguments: fields{"deployment": name}})
}

// Status lists the client's deployments and workloads.
func (c *Client) Status(ctx context.Context) (Status, error) {
	return call[Status](ctx, c, request{operation: "status"})
}

// Workload is a program that has been submitted.
type Workload struct {
	ID     string
	client *Client
}

// Run starts the program at this path. The options must have an Audience.
func (c *Client) Run(ctx context.Context, program string, options *RunOptions) (*Workload, error) {
	r := request{operation: "run", arguments: fields{"program": program}, options: options}
	if options != nil {
		r.input = options.Input
	}
	result, err := call[WorkloadStatus](ctx, c, r)
	if err != nil {
		return nil, err
	}
	return c.Workload(result.ID), nil
}

// Workload returns the workload with this ID, without using the network.
func (c *Client) Workload(id string) *Workload { return &Workload{id, c} }

// Wait returns the verified result. If the program fails, Wait returns both its result and an *Error.
// The end of the context ends the waiting, not the workload.
func (w *Workload) Wait(ctx context.Context) (Result, error) {
	return w.wait(ctx, fields{"workload": w.ID, "check": false})
}

// WaitInto is Wait, and commits the result to a bucket's folder, as RunOptions.Output does for the client that has started the run.
func (w *Workload) WaitInto(ctx context.Context, output string) (Result, error) {
	return w.wait(ctx, fields{"workload": w.ID, "check": false, "output": output})
}

func (w *Workload) wait(ctx context.Context, arguments fields) (result Result, err error) {
	outputs := map[string]*[]byte{"output": &result.Output, "log": &result.Log}
	var ending struct {
		ExitCode *int `json:"exit_code"`
		Steps    uint64
		Failure  *Error
	}
	err = w.client.do(ctx, request{operation: "wait", arguments: arguments, outputs: outputs}, &ending)
	result.ExitCode, result.Steps = -1, ending.Steps
	if ending.ExitCode != nil {
		result.ExitCode = *ending.ExitCode
	}
	if ending.Failure != nil {
		err = ending.Failure
	}
	return result, err
}

// Status returns the workload's current state.
func (w *Workload) Status(ctx context.Context) (WorkloadStatus, error) {
	return call[WorkloadStatus](ctx, w.client, request{operation: "status", arguments: fields{"workload": w.ID}})
}

// Cancel cancels a workload that no node has taken yet.
func (w *Workload) Cancel(ctx context.Context) (WorkloadStatus, error) {
	return call[WorkloadStatus](ctx, w.client, request{operation: "cancel", arguments: fields{"workload": w.ID}})
}
