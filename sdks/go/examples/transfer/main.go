// Uploads a file and downloads it again. Usage: transfer FILE COPY
package main

import (
	"context"
	"log"
	"os"
	"path/filepath"

	"example.com/dsdn"
)

func transfer(ctx context.Context, from, to string) error {
	net, err := dsdn.Connect(ctx, nil)
	if err != nil {
		return err
	}
	defer net.Close()
	file, err := net.UploadFile(ctx, filepath.Base(from), from, &dsdn.UploadOptions{Copies: 1})
	if err != nil {
		return err
	}
	_, err = net.DownloadFile(ctx, file.ID, to, nil)
	return err
}

func main() {
	if err := transfer(context.Background(), os.Args[1], os.Args[2]); err != nil {
		log.Fatal(err)
	}
}
