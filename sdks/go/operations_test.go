package dsdn

import (
	"context"
	"errors"
	"fmt"
	"os"
	"reflect"
	"testing"
	"time"
)

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

func code(_ any, err error) string {
	var failure *Error
	if errors.As(err, &failure) {
		return failure.Code
	}
	return ""
}

// TestOperations needs a real network. tests/e2e/test_sdks.sh runs it in a folder that has count.wasm and site/.
func TestOperations(t *testing.T) {
	if _, err := os.Stat("count.wasm"); err != nil {
		t.Skip("run by tests/e2e/test_sdks.sh")
	}
	equal := func(got, want any) {
		t.Helper()
		if !reflect.DeepEqual(got, want) {
			t.Errorf("got %#v, want %#v", got, want)
		}
	}
	ctx, binary, later := context.Background(), []byte{0, 255, 1, 254}, &PutOptions{Flush: new(bool)}

	equal(code(Connect(ctx, &ConnectOptions{Timeout: -1})), "USAGE")
	net := must(Connect(ctx, nil))
	equal(len(net.PublicKey), 64)
	equal(must(net.Balance(ctx, "")) > 0, true)
	gift := []byte(`{"type": "Transfer", "payload": {"to": "1111111111111111111111111111111111111111111111111111111111111111", "amount": {"asset": 0, "units": "1"}, "max_fee": {"asset": 0, "units": "100000000"}}}`)
	sent := must(net.Send(ctx, gift, nil))
	equal([]any{sent.Outcome, sent.Nonce > 0, sent.Soft == nil}, []any{"applied", true, true})
	equal(code(net.Send(ctx, gift, &SendOptions{Soft: true})), "USAGE") // the home has not joined

	must(net.Put(ctx, "box", "empty", nil, later))
	must(net.Put(ctx, "box", "view", binary[1:3], later))
	must(net.PutFile(ctx, "box", "folder/module", "count.wasm", later))
	equal(must(net.Flush(ctx)), 0)
	equal(must(net.Get(ctx, "box", "empty", nil)), []byte{})
	equal(must(net.Get(ctx, "box", "folder/module", &GetOptions{Offset: 1, Length: 3})), []byte("asm"))
	equal(must(net.GetFile(ctx, "box", "view", "view", nil)).Size, int64(2))
	entries := must(net.List(ctx, &ListOptions{Bucket: "box", Recursive: true}))
	equal([]any{len(entries), entries[0].Key, entries[0].TimeMs > 0}, []any{3, "empty", true})
	equal(must(net.Sync(ctx, "dsdn://box", "copy", &SyncOptions{DryRun: true})).Copied, 3)
	equal(must(net.Remove(ctx, "box", "empty", &RemoveOptions{Flush: new(bool)})), 1)

	equal(net.SetVersioning(ctx, "box", "on"), nil)
	must(net.Put(ctx, "box", "view", []byte("new"), later))
	versions := must(net.Versions(ctx, "box", &VersionsOptions{Prefix: "view"}))
	equal([]any{len(versions), versions[0].Latest, versions[1].VersionID}, []any{2, true, "null"})
	equal(must(net.GetVersion(ctx, "box", "view", "null", nil)), binary[1:3])
	equal(must(net.GetVersionFile(ctx, "box", "view", "null", "old", nil)).Size, int64(2))
	equal(net.RemoveVersion(ctx, "box", "view", versions[0].VersionID, &RemoveVersionOptions{Flush: new(bool)}), nil)
	gone := must(net.Versions(ctx, "box", &VersionsOptions{Deleted: true}))[0]
	equal(must(net.Restore(ctx, "box", fmt.Sprint("commit:", gone.Generation), &RestoreOptions{DryRun: true})).Restored, 1)
	equal(must(net.Undelete(ctx, "box", gone.Key, nil)).Restored, 1)

	file := must(net.UploadFile(ctx, "view", "view", &UploadOptions{Public: true}))
	equal(must(net.DownloadFile(ctx, file.ID, "view", &DownloadOptions{Replace: true})).Public, true)
	equal(must(os.ReadFile("view")), binary[1:3])
	equal(must(net.FileStatus(ctx, "view")).CopiesWanted > 0, true)
	equal(must(net.Delete(ctx, "view", nil)), 1)

	workload := net.Workload(must(net.Run(ctx, "count.wasm", &RunOptions{Audience: Public, Env: map[string]string{"LANG": "C"}, MaxFee: 1e10, Steps: 1e6})).ID)
	result, err := workload.Wait(ctx)
	equal([]any{code(nil, err), result.ExitCode, string(result.Log)}, []any{"INCOMPLETE", 2, "usage: count WORD\n"})
	equal(must(workload.Status(ctx)).State, "failed")
	equal(code(net.Run(ctx, "count.wasm", nil)), "USAGE")
	equal(code(net.Run(ctx, "count.wasm", &RunOptions{Audience: Public, On: []string{"any"}})), "USAGE")
	local := must(net.Run(ctx, "count.wasm", &RunOptions{Audience: Local, Args: []string{"a"}, Input: []byte("a b")}))
	equal(string(must(local.Wait(ctx)).Output), "1 of 2 words are \"a\"\n")

	equal(must(net.Deploy(ctx, "site", &DeployOptions{Name: "page"})).Intent.Type, "static")
	equal(must(net.Deployment(ctx, "page")).Name, "page")
	equal(must(net.Status(ctx)).Deployments[0].Name, "page")

	short, cancel := context.WithTimeout(ctx, time.Millisecond)
	defer cancel()
	_, err = net.Upload(short, "x", binary, nil)
	equal(errors.Is(err, context.DeadlineExceeded), true)
	equal(code(net.Upload(WithProgress(ctx, func(Progress) { net.Close() }), "y", binary, nil)), "INTERRUPTED")
	_, err = net.Balance(ctx, "")
	equal(err, ErrClosed)
}
