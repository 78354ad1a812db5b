// Words counts the words of its input and prints them as JSON. bench/wasi links it as a Go module of typical size.
package main

import (
	"encoding/json"
	"io"
	"log"
	"os"
	"regexp"
)

func main() {
	text, err := io.ReadAll(os.Stdin)
	if err != nil {
		log.Fatal(err)
	}
	counts := map[string]int{}
	for _, word := range regexp.MustCompile(`\pL+`).FindAll(text, -1) {
		counts[string(word)]++
	}
	if err := json.NewEncoder(os.Stdout).Encode(counts); err != nil {
		log.Fatal(err)
	}
}
