//go:build go1.22

package dsdn

import (
	"runtime"
	"unsafe"
)

// lend returns a pointer to data, which is not empty. C may keep the pointer until release is called.
func lend(data []byte) (pointer unsafe.Pointer, release func()) {
	var pinner runtime.Pinner
	pinner.Pin(&data[0])
	return unsafe.Pointer(&data[0]), pinner.Unpin
}
