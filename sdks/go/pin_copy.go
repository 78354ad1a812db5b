//go:build !go1.22

package dsdn

// #include <stdlib.h>
import "C"
import "unsafe"

// lend copies data, because this version of Go cannot pin every slice. Debian 12 has Go 1.19.
func lend(data []byte) (pointer unsafe.Pointer, release func()) {
	pointer = C.CBytes(data)
	return pointer, func() { C.free(pointer) }
}
