package decree

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/url"
	"strconv"
	"time"
)

const (
	defaultTimeout = 30 * time.Second
	firstAttempt   = 2 * time.Second
	margin         = time.Second // Lets a node report its own timeout, which tells the outcome.
)

// The status 0 stands for no response.
var tryNextNode = map[int]bool{0: true, 408: true, 421: true, 429: true, 502: true, 503: true,
	504: true}

// The default transport keeps only two idle connections to each node.
var httpClient = &http.Client{
	Transport: &http.Transport{MaxIdleConnsPerHost: 64, IdleConnTimeout: 30 * time.Second},
}

// Error is a failed call. Code is one of docs/errors.md.
type Error struct {
	Code    string
	Detail  string
	Status  int
	Outcome string
	Op      *int // The index of the operation that failed, if one did.

	retryAfter time.Duration
	cause      error
}

func (e *Error) Error() string { return e.Code + ": " + e.Detail }
func (e *Error) Unwrap() error { return e.cause }

// Code returns the code of an Error, and "" for nil or any other error.
func Code(err error) string {
	var failure *Error
	if errors.As(err, &failure) {
		return failure.Code
	}
	return ""
}

func (c *Client) deadline() time.Time {
	if c.Timeout == 0 {
		return time.Now().Add(defaultTimeout)
	}
	return time.Now().Add(c.Timeout)
}

func (c *Client) post(ctx context.Context, deadline time.Time, path string, query Query,
	body []byte, reply any) error {
	isWrite := query["session"] != ""
	return c.retry(ctx, deadline, isWrite, func(node int, timeout time.Duration) error {
		ctx, cancel := context.WithTimeout(ctx, timeout+margin)
		defer cancel()
		if path != "/v1/sessions" {
			query["timeout"] = milliseconds(timeout)
		}
		response, err := c.send(ctx, "POST", c.URLs[node]+path, query, body)
		if err != nil {
			return err
		}
		defer response.Body.Close()
		return json.NewDecoder(response.Body).Decode(reply)
	})
}

// retry calls attempt on one node after another, until one succeeds or refuses.
func (c *Client) retry(ctx context.Context, deadline time.Time, isWrite bool,
	attempt func(node int, timeout time.Duration) error) error {
	if len(c.URLs) == 0 {
		return errors.New("decree: name at least one node in URLs")
	}
	timeout, maybeApplied := firstAttempt, false
	for failures := 1; ; failures++ {
		c.mutex.Lock()
		node, began := c.current, time.Now()
		c.mutex.Unlock()
		if left := deadline.Sub(began); left < timeout {
			timeout = left
		}
		err := attempt(node, timeout)
		if err == nil {
			return nil
		}
		failure := asFailure(err)
		maybeApplied = maybeApplied || isWrite && failure.Outcome != "not_applied"
		if tryNextNode[failure.Status] {
			c.leave(node)
			if time.Since(began) > timeout/2 {
				timeout *= 2 // It may need longer on any node.
			}
			pause := backoff(failures)
			if failures >= len(c.URLs) {
				pause += failure.retryAfter
			}
			if pause < time.Until(deadline) && sleep(ctx, pause) == nil {
				continue
			}
		}
		// Every attempt gets these two responses. Other errors say nothing about earlier attempts.
		remembered := failure.Status == 412 || failure.Status == 422 && failure.Op != nil
		if !maybeApplied || remembered {
			return failure
		}
		return &Error{Code: "outcome_unknown", cause: failure,
			Detail: "the write may have been applied: " + failure.Detail}
	}
}

func (c *Client) send(ctx context.Context, method, address string, query Query,
	body []byte) (*http.Response, error) {
	values := url.Values{}
	for name, value := range query {
		values.Set(name, value)
	}
	request, err := http.NewRequestWithContext(ctx, method, address, bytes.NewReader(body))
	if err != nil {
		return nil, err
	}
	request.URL.RawQuery = values.Encode()
	request.Header.Set("Content-Type", "application/json")
	if c.Token != "" {
		request.Header.Set("Authorization", "Bearer "+c.Token)
	}
	// Another cluster, also a restored one, would not recognize a repeat. It now refuses with 421.
	c.mutex.Lock()
	if c.cluster != "" {
		request.Header.Set("Decree-Cluster", c.cluster)
	}
	c.mutex.Unlock()
	response, err := httpClient.Do(request)
	if err != nil {
		return nil, err
	}
	if response.StatusCode/100 != 2 {
		return nil, readProblem(address, response)
	}
	c.mutex.Lock()
	defer c.mutex.Unlock()
	if c.cluster == "" {
		c.cluster = response.Header.Get("Decree-Cluster")
	}
	return response, nil
}

func readProblem(address string, response *http.Response) *Error {
	defer response.Body.Close()
	problem := &Error{Code: "unavailable", Detail: response.Status + " from " + address}
	if response.StatusCode < 500 {
		problem.Outcome = "not_applied"
	}
	_ = json.NewDecoder(response.Body).Decode(problem) // A proxy may send HTML.
	seconds, _ := strconv.Atoi(response.Header.Get("Retry-After"))
	problem.Status, problem.retryAfter = response.StatusCode, time.Duration(seconds)*time.Second
	return problem
}

func asFailure(err error) *Error {
	var failure *Error
	if errors.As(err, &failure) {
		return failure
	}
	failure = &Error{Code: "unavailable", Detail: err.Error(), cause: err}
	var network *net.OpError
	if errors.As(err, &network) && network.Op == "dial" {
		failure.Outcome = "not_applied"
	}
	return failure
}

// Calls that fail together move the client on only once.
func (c *Client) leave(node int) {
	c.mutex.Lock()
	defer c.mutex.Unlock()
	if c.current == node {
		c.current = (node + 1) % len(c.URLs)
	}
}

// The pause varies, so that clients do not retry in step. Go 1.19 does not seed math/rand.
func backoff(failures int) time.Duration {
	longest := time.Second
	if failures < 7 {
		longest = 10 * time.Millisecond << failures
	}
	return time.Duration(time.Now().Nanosecond()) % longest
}

func sleep(ctx context.Context, pause time.Duration) error {
	select {
	case <-ctx.Done():
	case <-time.After(pause):
	}
	return ctx.Err()
}

func milliseconds(timeout time.Duration) string {
	if timeout < time.Millisecond {
		return "1ms"
	}
	return fmt.Sprintf("%dms", timeout.Milliseconds())
}
