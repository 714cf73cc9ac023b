// The Go program of docs/other-languages.md: NODES=URL,URL go run .
package main

import (
	"context"
	"fmt"
	"log"
	"os"
	"strings"

	"example/decree"
)

func main() {
	nodes := os.Getenv("NODES")
	if nodes == "" {
		nodes = "http://127.0.0.1:4780"
	}
	log.Fatal(run(context.Background(), strings.Split(nodes, ",")))
}

func run(ctx context.Context, urls []string) error {
	db := &decree.Client{URLs: urls, Token: os.Getenv("TOKEN")}
	visits, err := db.Add(ctx, "visits", 1)
	if err != nil {
		return err
	}
	fmt.Println("visit", visits)

	create := decree.Op{"op": "put", "key": "user/1", "value": "Grace", "if_absent": true}
	_, err = db.Batch(ctx, create)
	if decree.Code(err) == "precondition_failed" {
		fmt.Println("user/1 exists")
	} else if err != nil {
		return err
	}

	query := decree.Query{"prefix": "user/", "initial": "true"}
	return db.Watch(ctx, query, func(event decree.Event) error {
		fmt.Println(event.Type, event.Key, event.Value)
		return nil
	})
}
