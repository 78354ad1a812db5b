// Sorts the lines of the input. With -r the order is reversed.
package main

import (
	"bufio"
	"fmt"
	"os"
	"slices"
)

func main() {
	var lines []string
	input := bufio.NewScanner(os.Stdin)
	for input.Scan() {
		lines = append(lines, input.Text())
	}
	if err := input.Err(); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}

	slices.Sort(lines)
	if slices.Contains(os.Args[1:], "-r") {
		slices.Reverse(lines)
	}
	for _, line := range lines {
		fmt.Println(line)
	}
	fmt.Fprintln(os.Stderr, len(lines), "lines")
}
