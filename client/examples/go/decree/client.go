// Package decree is a Decree client with failover, safe retries and a watch that resumes.
// Copy this folder into your module. docs/other-languages.md explains its rules.
package decree

import (
	"context"
	"encoding/json"
	"errors"
	"strconv"
	"sync"
	"time"
)

const sessionLifetime = 9 * time.Minute // A session may begin writes for ten minutes.

// Client is safe for concurrent use. Set its fields before the first call.
type Client struct {
	URLs    []string      // The nodes, such as "http://127.0.0.1:4780".
	Token   string        // Optional.
	Timeout time.Duration // Limits a call with its retries: 30 s if zero. Keep it well below 1 h.

	mutex        sync.Mutex
	current      int // Index into URLs.
	cluster      string
	idleSessions []session
}

// Op is an operation of a batch, with the fields of the HTTP API. Strings must be UTF-8.
// Give other bytes as a []byte in "key_b64" or "value_b64".
type Op map[string]any

// Query holds the parameters of a URL.
type Query map[string]string

// Result is the result of an operation. An absent key has the version "0".
type Result struct {
	Value    string
	ValueB64 []byte `json:"value_b64"` // Replaces a Value that is not UTF-8.
	Version  string
}

// Each session serves one write at a time, so no write needs the parameter "oldest".
type session struct {
	ID       string `json:"session"`
	sequence int
	until    time.Time
}

// Get reads a key.
func (c *Client) Get(ctx context.Context, key string) (Result, error) {
	return c.one(ctx, Op{"op": "get", "key": key})
}

// Put writes a key. Use Batch for a TTL or a condition.
func (c *Client) Put(ctx context.Context, key, value string) (Result, error) {
	return c.one(ctx, Op{"op": "put", "key": key, "value": value})
}

// Add adds to a counter and returns the sum.
func (c *Client) Add(ctx context.Context, key string, delta int64) (int64, error) {
	sum, err := c.one(ctx, Op{"op": "add", "key": key, "delta": delta})
	if err != nil {
		return 0, err
	}
	return strconv.ParseInt(sum.Value, 10, 64)
}

// Batch applies the operations atomically and at most once. It returns one result for each.
func (c *Client) Batch(ctx context.Context, ops ...Op) ([]Result, error) {
	body, err := json.Marshal(map[string][]Op{"ops": append([]Op{}, ops...)})
	if err != nil {
		return nil, err
	}
	var reply struct{ Results []Result }
	deadline := c.deadline()
	if !writes(ops) {
		err = c.post(ctx, deadline, "/v1/batch", Query{}, body, &reply)
		return reply.Results, err
	}
	for {
		s, err := c.takeSession(ctx, deadline)
		if err != nil {
			return nil, err
		}
		s.sequence++
		query := Query{"session": s.ID, "sequence": strconv.Itoa(s.sequence)}
		err = c.post(ctx, deadline, "/v1/batch", query, body, &reply)
		if Code(err) != "session_expired" && Code(err) != "outcome_unknown" {
			c.mutex.Lock()
			c.idleSessions = append(c.idleSessions, s)
			c.mutex.Unlock()
		}
		// With this code no attempt has run, so the write may begin again in another session.
		if Code(err) != "session_expired" || time.Now().After(deadline) {
			return reply.Results, err
		}
	}
}

func (c *Client) one(ctx context.Context, op Op) (Result, error) {
	results, err := c.Batch(ctx, op)
	if err != nil {
		return Result{}, err
	}
	if len(results) != 1 {
		return Result{}, errors.New("decree: the response has no result")
	}
	return results[0], nil
}

func writes(ops []Op) bool {
	for _, op := range ops {
		if op["op"] != "get" && op["op"] != "check" && op["op"] != "check_range" {
			return true
		}
	}
	return false
}

func (c *Client) takeSession(ctx context.Context, deadline time.Time) (session, error) {
	var s session
	c.mutex.Lock()
	for last := len(c.idleSessions) - 1; last >= 0 && !time.Now().Before(s.until); last-- {
		s, c.idleSessions = c.idleSessions[last], c.idleSessions[:last]
	}
	c.mutex.Unlock()
	if time.Now().Before(s.until) {
		return s, nil
	}
	s = session{until: time.Now().Add(sessionLifetime)}
	err := c.post(ctx, deadline, "/v1/sessions", Query{}, nil, &s)
	return s, err
}
