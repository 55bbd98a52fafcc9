// Package web connects an app to HTTP.
//
// [Events] and [Questions] return handlers that take events, on any member or client.
// They answer once the events are durable. A request with
// the header Idempotency-Key counts once, and each repetition gets the same response (see [sheaf.AskOnce]). The handlers authenticate nobody:
// wrap them in your own middleware.
//
// A [Webhook] is a sink that posts each message with such a key, which it makes from the message's position.
package web
