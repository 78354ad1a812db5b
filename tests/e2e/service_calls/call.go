// Prints what the host at HOST:PORT sends, using Go's own resolver.
package main

import (
	"io"
	"net"
	"os"
)

func main() {
	connection, err := net.Dial("tcp", os.Args[1])
	if err == nil {
		_, err = io.Copy(os.Stdout, connection)
	}
	if err != nil {
		println(err.Error())
		os.Exit(1)
	}
}
