package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"time"

	"github.com/sheaf-go/sheaf/entity"
)

const tools = `[{"type": "function", "function": {
	"name": "send_email", "description": "Send an email, once the user has approved it.",
	"parameters": {"type": "object", "required": ["to", "text"],
		"properties": {"to": {"type": "string"}, "text": {"type": "string"}}}}}]`

// toolCall is a use of send_email, as the model has proposed it. Its arguments are JSON.
type toolCall struct{ ID, Name, Arguments string }

func (c toolCall) validate() error {
	if c != (toolCall{}) && (c.Name != "send_email" || !json.Valid([]byte(c.Arguments))) {
		return fmt.Errorf("the model has called %.50q with %.100q, which no tool takes", c.Name, c.Arguments)
	}
	return nil
}

// patience is how long a proposal waits for its user.
type patience struct{ time.Duration }

// useTool waits for the user's verdict, sends the email, and lets the model go on.
type useTool struct {
	Tool     toolCall
	Patience time.Duration
}

func (u useTool) Apply(t *entity.Turn, c *Conversation) error {
	result := Message{Role: "tool", Tool: u.Tool, Text: "Declined, so nothing was sent."}
	if err := t.Until(c.Verdict != "", u.Patience); err != nil {
		result.Text = "Not approved in time, so nothing was sent."
	}
	if c.Verdict != "approved" {
		c.endRound(t, result)
		return nil
	}

	result.Text = "The email was sent."
	if _, err := entity.CallStep(t, email{JSON: u.Tool.Arguments}).Wait(); err != nil {
		t.Log().Error("the mail service has failed", "error", err)
		result.Text = "The mail service has not confirmed the email. It may have been sent."
	}
	entity.Append(t, messages, result)
	*c = Conversation{Question: c.Question}
	c.callModel(t)
	return nil
}

// decide is the signal for which useTool waits. It names its proposal, so it can approve no other.
type decide struct {
	Proposal entity.Seq
	Approve  bool
}

func (d decide) Apply(t *entity.Turn, c *Conversation) error {
	if c.Proposal == 0 || c.Proposal != d.Proposal || c.Verdict != "" {
		return errors.New("this proposal is no longer open")
	}
	c.Verdict = "declined"
	if d.Approve {
		c.Verdict = "approved"
		entity.Append(t, messages, Message{Role: "note", Text: "Approved."})
	}
	return nil
}

type email struct {
	entity.Returns[struct{}]
	JSON string
}

// send may run again after a crash. The mail service knows the repetition by the id of the call.
func (s services) send(ctx context.Context, callID string, e email) (struct{}, error) {
	body, err := s.post(ctx, s.mailURL, "Idempotency-Key", callID, json.RawMessage(e.JSON))
	if err != nil {
		return struct{}{}, err
	}
	return struct{}{}, body.Close()
}
