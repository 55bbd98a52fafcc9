package main

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"

	"github.com/sheaf-go/sheaf/entity"
)

const (
	longestText = 64_000 // bytes of a question or an answer
	remembered  = 40     // messages that the model gets, and the rest of their first round
)

type object = map[string]any

// services are the model and the mail service.
type services struct {
	client               *http.Client
	modelURL, model, key string
	mailURL              string
}

// complete is one attempt to get an answer, in the chat-completions protocol.
func (s services) complete(ctx context.Context, _ string, c completion) (toolCall, error) {
	// Even an answer without text must replace the draft of an earlier attempt.
	if err := entity.Report(ctx, piece{}); err != nil {
		return toolCall{}, err
	}
	past, err := history(ctx, c.Conversation)
	if err != nil {
		return toolCall{}, err
	}
	body, err := s.post(ctx, s.modelURL+"/chat/completions", "Authorization", "Bearer "+s.key,
		object{"model": s.model, "messages": past, "tools": json.RawMessage(tools), "stream": true})
	if err != nil {
		return toolCall{}, err
	}
	defer body.Close()
	return relay(ctx, bufio.NewScanner(body))
}

func history(ctx context.Context, id string) (past []object, _ error) {
	newestFirst := entity.Span[entity.Seq]{Backward: true}
	for row, err := range entity.Read(ctx, entity.InstanceOf[kinds](ctx), messages, id, newestFirst) {
		if err != nil {
			return nil, err
		}
		m := row.Value
		message := object{"role": m.Role, "content": m.Text}
		switch {
		case m.Role == "draft" || m.Role == "note":
			continue
		case m.Role == "tool":
			message["tool_call_id"] = m.Tool.ID
		case m.Tool != toolCall{}:
			function := object{"name": m.Tool.Name, "arguments": m.Tool.Arguments}
			message["tool_calls"] = []object{{"id": m.Tool.ID, "type": "function", "function": function}}
		}
		past = append(past, message)
		if len(past) >= remembered && m.Role == "user" {
			break
		}
	}
	slices.Reverse(past)
	return past, nil
}

// choice is a piece of an answer, as the server sends it.
type choice struct {
	FinishReason string `json:"finish_reason"`
	Delta        struct {
		Content   string
		ToolCalls []struct {
			Index    int
			ID       string
			Function struct{ Name, Arguments string }
		} `json:"tool_calls"`
	}
}

// relay reports the text of a stream of server-sent events, and returns its first call of a tool.
func relay(ctx context.Context, lines *bufio.Scanner) (tool toolCall, _ error) {
	for length := 0; lines.Scan(); {
		data, isEvent := strings.CutPrefix(lines.Text(), "data:")
		if !isEvent {
			continue
		}
		var event struct{ Choices [1]choice }
		if err := json.Unmarshal([]byte(data), &event); err != nil {
			return tool, fmt.Errorf("read the model's event %.100q: %w", data, err)
		}
		delta := event.Choices[0].Delta
		for _, part := range delta.ToolCalls {
			if part.Index == 0 {
				tool.ID = cmp.Or(tool.ID, part.ID)
				tool.Name += part.Function.Name
				tool.Arguments += part.Function.Arguments
			}
		}
		length += len(delta.Content)
		if length+len(tool.Arguments) > longestText {
			return tool, entity.Final(fmt.Errorf("the answer has more than %d bytes", longestText))
		}
		if delta.Content != "" {
			if err := entity.Report(ctx, piece{delta.Content}); err != nil {
				return tool, err
			}
		}
		if event.Choices[0].FinishReason != "" {
			return tool, tool.validate()
		}
	}
	return tool, errors.Join(errors.New("the answer has broken off"), lines.Err())
}

// post returns the body of a response with a status of 2xx. An error is final if a retry cannot help.
func (s services) post(ctx context.Context, url, header, value string, body any) (io.ReadCloser, error) {
	data, err := json.Marshal(body)
	if err != nil {
		return nil, entity.Final(err)
	}
	request, err := http.NewRequestWithContext(ctx, http.MethodPost, url, bytes.NewReader(data))
	if err != nil {
		return nil, entity.Final(err)
	}
	request.Header = http.Header{"Content-Type": {"application/json"}, header: {value}}
	response, err := s.client.Do(request)
	if err != nil {
		return nil, err
	}
	if response.StatusCode < 300 {
		return response.Body, nil
	}
	defer response.Body.Close()
	reason, _ := io.ReadAll(io.LimitReader(response.Body, 500)) // the status is enough
	err = fmt.Errorf("post to %s: %s: %q", url, response.Status, reason)
	passing := []int{http.StatusRequestTimeout, http.StatusConflict, http.StatusTooManyRequests}
	if response.StatusCode < 500 && !slices.Contains(passing, response.StatusCode) {
		return nil, entity.Final(err)
	}
	return nil, err
}
