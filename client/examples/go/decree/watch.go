package decree

import (
	"bufio"
	"context"
	"encoding/json"
	"io"
	"strconv"
	"strings"
	"time"
)

const (
	silence    = 15 * time.Second // A watch gets a keep-alive every 5 seconds.
	recentKeys = 10_000
)

// Event has the Type "put", "delete", "synced" or "reset".
type Event struct {
	Type   string
	Key    string
	KeyB64 []byte `json:"key_b64"` // Replaces a Key that is not UTF-8.
	Result
}

// Watch calls handle for each event, until handle returns an error or ctx ends.
// The query has the parameters of /v1/watch, such as "prefix" and "initial".
func (c *Client) Watch(ctx context.Context, query Query, handle func(Event) error) error {
	w := watcher{query: Query{}, handle: handle}
	for name, value := range query {
		w.query[name] = value
	}
	for {
		if err := c.stream(ctx, &w); err != nil {
			return err
		}
		w.failures++
		if err := sleep(ctx, backoff(w.failures)); err != nil {
			return err
		}
	}
}

type watcher struct {
	query         Query // Its "cursor" is the position from which the watch resumes.
	handle        func(Event) error
	failures      int
	recent, older map[[2]string]uint64 // The positions of the keys that changed last.
}

// stream reads one connection. It returns nil if the watch can resume.
func (c *Client) stream(ctx context.Context, w *watcher) error {
	ctx, disconnect := context.WithCancel(ctx)
	defer disconnect()
	var body io.ReadCloser
	var connected int
	err := c.retry(ctx, c.deadline(), false, func(node int, timeout time.Duration) error {
		ctx, cancel := context.WithCancel(ctx)
		defer time.AfterFunc(timeout+margin, cancel).Stop()
		w.query["timeout"] = milliseconds(timeout)
		response, err := c.send(ctx, "GET", c.URLs[node]+"/v1/watch", w.query, nil)
		if err == nil {
			body, connected = response.Body, node
		}
		return err
	})
	if err != nil {
		status := asFailure(err).Status
		if status == 421 || !tryNextNode[status] || w.query["cursor"] == "" {
			return err
		}
		return nil
	}
	defer body.Close()
	lines, message := bufio.NewReader(body), map[string]string{}
	for {
		timer := time.AfterFunc(silence, disconnect)
		line, err := lines.ReadString('\n')
		timer.Stop() // A slow caller is not a silent node.
		if err != nil {
			c.leave(connected)
			return nil
		}
		if line != "\n" {
			name, value, _ := strings.Cut(line[:len(line)-1], ": ")
			message[name] = value
			continue
		}
		if err := w.onMessage(message); err != nil {
			return err
		}
		message = map[string]string{}
	}
}

func (w *watcher) onMessage(message map[string]string) error {
	if id, found := message["id"]; found { // Keep-alives have one too.
		w.query["cursor"] = id
	}
	event := Event{Type: message["event"]}
	if event.Type == "" {
		return nil
	}
	w.failures = 0
	if err := json.Unmarshal([]byte(message["data"]), &event); err != nil || w.isRepeat(event) {
		return err
	}
	return w.handle(event)
}

// A resumed stream begins about a second early.
func (w *watcher) isRepeat(event Event) bool {
	if event.Type == "reset" {
		w.recent, w.older = nil, nil
	}
	if event.Type != "put" && event.Type != "delete" {
		return false
	}
	name := [2]string{event.Key, string(event.KeyB64)}
	version, _ := strconv.ParseUint(event.Version, 10, 64)
	position := 2 * version
	if event.Type == "delete" { // It may have the version of the put that it removes.
		position++
	}
	if position <= w.recent[name] || position <= w.older[name] {
		return true
	}
	if w.recent == nil || len(w.recent) >= recentKeys {
		w.recent, w.older = map[[2]string]uint64{}, w.recent
	}
	w.recent[name] = position
	return false
}
