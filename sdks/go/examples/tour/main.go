// A tour of the SDK. Usage: tour COUNT.wasm, where the module is built from sdks/tour/count.c.
package main

import (
	"context"
	"errors"
	"fmt"
	"log"
	"os"

	"example.com/dsdn"
)

func must[T any](value T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return value
}

func main() {
	ctx := context.Background()
	net := must(dsdn.Connect(ctx, nil))
	defer net.Close()

	file := must(net.Upload(ctx, "tour.txt", []byte("the cat and the hat"), nil))
	visibility := "encrypted"
	if file.Public {
		visibility = "public"
	}
	fmt.Printf("uploaded %s: %d bytes, %s\n", file.Name, file.Size, visibility)
	text := must(net.Download(ctx, "tour.txt", nil))
	fmt.Printf("downloaded: %s\n", text)

	var last dsdn.Progress
	workload := must(net.Run(ctx, os.Args[1], &dsdn.RunOptions{Audience: dsdn.Public, Args: []string{"the"}, Input: text}))
	result := must(workload.Wait(dsdn.WithProgress(ctx, func(p dsdn.Progress) { last = p })))
	fmt.Printf("progress: %d%% %s\n", last.Percent, last.Stage)
	fmt.Printf("exit code %d: %s", result.ExitCode, result.Output)

	stoppable, stop := context.WithCancel(ctx)
	defer stop()
	_, err := net.Upload(dsdn.WithProgress(stoppable, func(dsdn.Progress) { stop() }), "large.bin", make([]byte, 1<<20), nil)
	if errors.Is(err, context.Canceled) {
		fmt.Println("cancelled an upload")
	}

	var failure *dsdn.Error
	if _, err = workload.Cancel(ctx); errors.As(err, &failure) {
		fmt.Println("too late to cancel the workload:", failure.Code)
	}

	if _, err = net.Download(ctx, "missing.txt", nil); errors.As(err, &failure) {
		fmt.Println("error:", failure.Code)
		fmt.Println("en:", failure.Message, failure.Suggestion)
		fmt.Println("id:", failure.MessageID, failure.SuggestionID)
	}
}
