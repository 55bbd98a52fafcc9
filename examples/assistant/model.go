package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/openai/openai-go/v3"
	"github.com/openai/openai-go/v3/option"
	"github.com/openai/openai-go/v3/packages/ssestream"

	"github.com/sheaf-go/sheaf/entity"
)

const (
	longestText = 64_000 // bytes of a question or an answer
	mostTools   = 20     // calls in one answer
	remembered  = 40     // messages that the model gets, and the rest of their first round

	// longestSilence is how long an attempt may go without a word. It also counts before the first
	// word, when a model may think for minutes. An answer that keeps coming may take longer.
	longestSilence = 10 * time.Minute

	// retryFor is how long failed attempts are repeated. It outlasts the Retry-After of a quota
	// that is counted by the minute.
	retryFor = 2 * time.Minute
)

type object = map[string]any

// services are the model and the mail service.
type services struct {
	client               *http.Client
	modelURL, model, key string
	mailURL              string
}

// complete is one attempt to get an answer, in the chat-completions protocol.
func (s services) complete(ctx context.Context, _ string, c completion) (ending, error) {
	// Even an answer without text must replace the draft of an earlier attempt.
	if err := entity.Report(ctx, piece{}); err != nil {
		return ending{}, err
	}
	past, err := history(ctx, c.Conversation)
	if err != nil {
		return ending{}, err
	}

	// Unlike openai.NewClient, this has no default URL and ignores the variables OPENAI_*, so their
	// secrets cannot reach another maker's server.
	chat := openai.NewChatCompletionService(
		option.WithBaseURL(s.modelURL),
		option.WithAPIKey(s.key),
		option.WithHTTPClient(s.client),
		option.WithMaxRetries(0),           // Sheaf retries, and its pauses outlast a restart
		option.WithMiddleware(checkStatus), // the client's own error needs a body in OpenAI's form
	)
	request := openai.ChatCompletionNewParams{Model: s.model, Messages: past, Tools: tools()}
	stream := chat.NewStreaming(ctx, request)
	defer stream.Close()
	return relay(ctx, stream)
}

// history returns the last rounds of a conversation, as the model reads them.
func history(ctx context.Context, id string) ([]openai.ChatCompletionMessageParamUnion, error) {
	var past []openai.ChatCompletionMessageParamUnion
	newestFirst := entity.Span[entity.Seq]{Backward: true}
	for row, err := range entity.Read(ctx, entity.InstanceOf[kinds](ctx), messages, id, newestFirst) {
		if err != nil {
			return nil, err
		}
		m := row.Value
		switch {
		case m.Role == "user":
			past = append(past, openai.UserMessage(m.Text))
		case m.Role == "tool":
			past = append(past, openai.ToolMessage(m.Text, m.Tool.ID))
		case m.Role == "assistant" && !m.blank(): // some servers refuse a history with a blank one
			past = append(past, assistantMessage(m))
		}
		if len(past) >= remembered && m.Role == "user" {
			break
		}
	}
	slices.Reverse(past)
	return past, nil
}

// assistantMessage returns a message of the model. Several calls of one answer come back to it as
// in the log: one after the other, each followed by its result.
func assistantMessage(m Message) openai.ChatCompletionMessageParamUnion {
	var message openai.ChatCompletionAssistantMessageParam
	if strings.TrimSpace(m.Text) != "" {
		message.Content.OfString = openai.String(m.Text)
	}
	if m.Tool != (toolCall{}) {
		call := openai.ChatCompletionMessageFunctionToolCallParam{ID: m.Tool.ID}
		call.Function.Name = m.Tool.Name
		call.Function.Arguments = m.Tool.Arguments
		message.ToolCalls = []openai.ChatCompletionMessageToolCallUnionParam{{OfFunction: &call}}
	}
	return openai.ChatCompletionMessageParamUnion{OfAssistant: &message}
}

// relay reports the text of a stream, and returns how it has ended.
func relay(ctx context.Context, stream *ssestream.Stream[openai.ChatCompletionChunk]) (ending, error) {
	calls := toolCalls{places: map[int64]int{}}
	length := 0
	for stream.Next() {
		choices := stream.Current().Choices
		if len(choices) == 0 { // as in a chunk that only counts tokens
			continue
		}
		choice := choices[0]

		text := choice.Delta.Content + choice.Delta.Refusal
		length += len(text)
		for _, part := range choice.Delta.ToolCalls {
			calls.add(part)
			length += len(part.Function.Name) + len(part.Function.Arguments)
		}
		if length > longestText {
			return ending{}, entity.Final(fmt.Errorf("the answer has more than %d bytes", longestText))
		}
		if len(calls.all) > mostTools {
			return ending{}, entity.Final(fmt.Errorf("the answer has more than %d calls", mostTools))
		}

		if text != "" { // an empty piece would begin a new draft
			if err := entity.Report(ctx, piece{text}); err != nil {
				return ending{}, err
			}
		}
		if choice.FinishReason != "" {
			return finish(choice.FinishReason, calls.all)
		}
	}

	// To the client, a stream that just stops is no error.
	return ending{}, cmp.Or(stream.Err(), errors.New("the answer has broken off"))
}

// finish judges an answer by the reason for its end. Only a whole answer may use tools.
func finish(reason string, calls []toolCall) (ending, error) {
	switch reason {
	case "stop", "tool_calls":
		if len(calls) == 0 {
			return ending{}, nil
		}
		for _, call := range calls {
			if err := call.validate(); err != nil {
				return ending{}, err
			}
		}
		first := calls[0]
		return ending{ID: first.ID, Name: first.Name, Arguments: first.Arguments, More: calls[1:]}, nil
	case "error":
		return ending{}, errors.New("the answer has ended with an error")

	// Another attempt would probably end in the same way, and be paid for again.
	case "length":
		return ending{Note: "The answer is incomplete: it has reached the model's limit."}, nil
	case "content_filter":
		return ending{Note: "The answer is incomplete: a content filter has ended it."}, nil
	default:
		return ending{Note: fmt.Sprintf("The answer may be incomplete: it has ended with %.50q.", reason)}, nil
	}
}

// toolCalls puts the calls of an answer together. Their parts may come mixed.
type toolCalls struct {
	all    []toolCall
	places map[int64]int // in all, by the index that the parts of a call share
}

func (c *toolCalls) add(part openai.ChatCompletionChunkChoiceDeltaToolCall) {
	place, known := c.places[part.Index]

	// A server that leaves the index out tells its calls apart only by their ids.
	if !known || (part.ID != "" && c.all[place].ID != "" && part.ID != c.all[place].ID) {
		place = len(c.all)
		c.places[part.Index] = place
		c.all = append(c.all, toolCall{})
	}

	call := &c.all[place]
	call.ID = cmp.Or(call.ID, part.ID)
	call.Name += part.Function.Name
	call.Arguments += part.Function.Arguments
}
