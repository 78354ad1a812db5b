// Package dsdn stores files, runs workloads and deploys projects on a DSDN network.
//
// It calls libdsdn-sdk, which follows the log and checks every proof. docs/reference/sdk.md describes the operations and
// their options. A nil pointer to options, and a zero field, select the defaults. Keys and IDs are 64 hex digits, and
// token amounts are base units.
package dsdn

// #cgo pkg-config: dsdn-sdk
// #include <dsdn_sdk.h>
// #include <stdlib.h>
import "C"

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log"
	"sync"
	"unsafe"
)

const pollMilliseconds = 20 // how soon a call notices progress or the end of its context

// ErrClosed is returned by calls that are made after Close.
var ErrClosed = errors.New("dsdn: the client is closed")

// Error is a failure that the library reports. If a context ended the call, the error wraps that context's error.
type Error struct {
	Code         string `json:"code"` // such as "NOT_FOUND"; see docs/reference/errors.md
	Message      string `json:"message_en"`
	Suggestion   string `json:"suggestion_en"`
	MessageID    string `json:"message_id"` // in Indonesian
	SuggestionID string `json:"suggestion_id"`
	Cause        string `json:"cause"` // the technical cause
	Link         string `json:"docs_link"`
	wrapped      error
}

func (e *Error) Error() string { return "dsdn: " + e.Code + ": " + e.Cause }
func (e *Error) Unwrap() error { return e.wrapped }

// Progress says how far a call is. Done and Total are bytes of the current transfer, or 0.
type Progress struct {
	Stage       string
	Percent     int
	Done, Total int64
	Text        string // a line for the user
}

type progressKey struct{}

// WithProgress returns a context whose calls report each change of their progress, on the calling goroutine.
func WithProgress(ctx context.Context, report func(Progress)) context.Context {
	return context.WithValue(ctx, progressKey{}, report)
}

// Client is a connection with one key, and is safe for concurrent use. Its calls run one after another, except that
// Wait lets later calls pass. Use several clients to work in parallel.
type Client struct {
	Home      string
	PublicKey string `json:"public_key"`
	Genesis   string

	warn   func(string)
	mutex  sync.Mutex
	handle *C.dsdn_sdk
	closed bool
}

// Connect uses the key and the network of a home directory. The caller must close the client.
func Connect(ctx context.Context, options *ConnectOptions) (*Client, error) {
	c := &Client{handle: C.dsdn_sdk_new(), warn: func(warning string) { log.Print("dsdn: ", warning) }}
	if options != nil && options.Warn != nil {
		c.warn = options.Warn
	}
	if err := c.do(ctx, request{operation: "connect", options: options}, c); err != nil {
		c.Close()
		return nil, err
	}
	return c, nil
}

// Close interrupts the calls in progress and releases the connection. It always returns nil.
func (c *Client) Close() error {
	c.mutex.Lock()
	defer c.mutex.Unlock()
	if !c.closed {
		C.dsdn_sdk_close(c.handle)
		c.closed = true
	}
	return nil
}

type fields = map[string]any

type request struct {
	operation string
	arguments fields
	options   any                // a pointer to a struct, whose fields are added to the arguments
	input     []byte             // nil: none
	outputs   map[string]*[]byte // where to store the bytes that the call produces, even if it fails
}

func (r request) encode() ([]byte, error) {
	merged := map[string]json.RawMessage{}
	for _, part := range []any{r.options, r.arguments} {
		text, err := json.Marshal(part)
		if err == nil && string(text) != "null" {
			err = json.Unmarshal(text, &merged)
		}
		if err != nil {
			return nil, err
		}
	}
	return json.Marshal(merged)
}

func (c *Client) start(r request, input unsafe.Pointer) (*C.dsdn_sdk_call, error) {
	text, err := r.encode()
	if err != nil {
		return nil, err
	}
	operation, options := C.CString(r.operation), C.CString(string(text))
	defer C.free(unsafe.Pointer(operation))
	defer C.free(unsafe.Pointer(options))
	c.mutex.Lock()
	defer c.mutex.Unlock()
	if c.closed {
		return nil, ErrClosed
	}
	return C.dsdn_sdk_start(c.handle, operation, options, input, C.size_t(len(r.input))), nil
}

// do runs one operation and decodes its result.
func (c *Client) do(ctx context.Context, r request, result any) error {
	if err := ctx.Err(); err != nil {
		return err
	}
	var input unsafe.Pointer
	if r.input != nil {
		data := r.input
		if len(data) == 0 {
			data = []byte{0} // empty content still needs a pointer
		}
		pointer, release := lend(data)
		defer release()
		input = pointer
	}
	call, err := c.start(r, input)
	if err != nil {
		return err
	}
	defer C.dsdn_sdk_free(call) // this waits, so the input stays valid even if the progress function panics
	code := await(ctx, call)
	for name, output := range r.outputs {
		*output = copyBytes(call, name)
	}
	text := []byte(C.GoString(C.dsdn_sdk_json(call)))
	var common struct {
		Error
		Warnings []string
	}
	if err = json.Unmarshal(text, &common); err == nil && code == C.DSDN_SDK_OK {
		err = json.Unmarshal(text, result)
	}
	for _, warning := range common.Warnings {
		c.warn(warning)
	}
	switch {
	case err != nil:
		return fmt.Errorf("dsdn: cannot read the result of %s: %w", r.operation, err)
	case code == C.DSDN_SDK_OK:
		return nil
	case common.Code == "INTERRUPTED":
		common.wrapped = ctx.Err()
	}
	return &common.Error
}

func await(ctx context.Context, call *C.dsdn_sdk_call) C.int {
	report, _ := ctx.Value(progressKey{}).(func(Progress))
	var reported Progress
	for timeout := C.int(0); ; timeout = pollMilliseconds {
		code := C.dsdn_sdk_poll(call, timeout)
		var now Progress
		if report != nil && json.Unmarshal([]byte(C.GoString(C.dsdn_sdk_progress(call))), &now) == nil && now != reported {
			reported = now
			report(now)
		}
		if code != C.DSDN_SDK_RUNNING {
			return code
		}
		if ctx.Err() != nil {
			C.dsdn_sdk_interrupt(call)
		}
	}
}

func copyBytes(call *C.dsdn_sdk_call, name string) []byte {
	text := C.CString(name)
	defer C.free(unsafe.Pointer(text))
	var length C.size_t
	data := C.dsdn_sdk_bytes(call, text, &length)
	return append([]byte{}, unsafe.Slice((*byte)(data), length)...) // C.GoBytes stops at 2 GiB
}
