// See count.c.
package main

import (
	"bytes"
	"fmt"
	"io"
	"os"
)

func read(name string) ([]byte, error) {
	if name == "-" {
		return io.ReadAll(os.Stdin)
	}
	return os.ReadFile(name)
}

func main() {
	missing := 0
	fmt.Println(os.Getenv("TITLE"))
	for _, name := range os.Args[1:] {
		text, err := read(name)
		if err != nil {
			fmt.Fprintln(os.Stderr, "cannot open", name)
			missing++
			continue
		}
		fmt.Println(bytes.Count(text, []byte("\n")), len(bytes.Fields(text)), len(text), name)
	}
	os.Exit(missing)
}
