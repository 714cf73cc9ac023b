// Runs each argument, such as "add:visits", with the Go client. driver.mjs does the same in Node.
package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"strings"
	"sync"
	"time"

	"example/decree"
)

var errEnd = errors.New("end")

func main() {
	timeout, _ := time.ParseDuration(os.Getenv("TIMEOUT_MS") + "ms")
	db := &decree.Client{URLs: strings.Split(os.Getenv("NODES"), ","), Token: os.Getenv("TOKEN"),
		Timeout: timeout}
	for _, step := range os.Args[1:] {
		var running sync.WaitGroup
		for _, command := range strings.Split(step, "&") {
			running.Add(1)
			go func(command string) {
				defer running.Done()
				name, key, _ := strings.Cut(command, ":")
				if said, err := run(context.Background(), db, name, key); err != nil {
					fmt.Println("error", decree.Code(err))
				} else {
					fmt.Println(said)
				}
			}(command)
		}
		running.Wait()
	}
}

func run(ctx context.Context, db *decree.Client, name, key string) (any, error) {
	switch name {
	case "add":
		return db.Add(ctx, key, 1)
	case "get":
		result, err := db.Get(ctx, key)
		return result.Value, err
	case "put":
		_, err := db.Put(ctx, key, "text")
		return "stored", err
	case "create":
		_, err := db.Batch(ctx, decree.Op{"op": "put", "key": key, "value": "", "if_absent": true})
		return "created", err
	}
	query := decree.Query{"prefix": key, "initial": "true"}
	err := db.Watch(ctx, query, func(e decree.Event) error {
		if e.Value == "end" {
			return errEnd
		}
		fmt.Println(strings.TrimSpace(e.Type + " " + e.Key + " " + e.Value))
		return nil
	})
	if err == errEnd {
		return "end", nil
	}
	return nil, err
}
