// Package web connects an app to HTTP.
//
// [Events] and [Questions] return handlers that take events, on any member or client.
// [Tell] and [Ask] do so for entities. A handler responds once its events are durable.
// [Get] responds with any typed read, and [Read] with a page of rows. [States] sends a browser the newest
// state of an entity, [Follow] each row of its log, and [FollowMap] the rows of a map. Through [Join], an
// entity knows which pages are open. [OpenAPI] describes all these routes, and with [Describe] your own.
// [Script] serves their client.
//
// A request with the header Idempotency-Key is applied once, and each repeat gets the same response (see
// [sheaf.AskOnce]). [Guard] gives a route a hook that authenticates its requests. [Serve] shuts a server
// down while requests wait, and cuts off clients that stall.
//
// A [Webhook] is a sink that posts each message with such a key, which it makes from the message's position.
//
// # Requests
//
// A body of type application/json holds one event, or an array of up to 4,096. If the event type is
// itself a slice, an array is one event, and [Ask] and [Tell] never split an array. A body of type
// application/x-ndjson holds one event on each line. Each event must belong to a single key of the
// app. An Idempotency-Key has up to 255 bytes, and a retry may arrive while its first attempt still
// runs.
//
// The response to several events lists an outcome for each, as in
//
//	[{"status": 200, "answer": 500}, {"status": 204}]
//
// Its status is 207 if any event was rejected. The others were applied, so read the list before you
// resend anything under a new key. If no event has a reply or an error, the status is 204, without
// a list. If one event ends as bad_answer or unknown, the whole request gets that error instead.
//
// TLS, connection limits and CORS are up to your server and its middleware. Package service has a server.
//
// # Streams
//
// A stream is a series of server-sent events. A client reads them as a response without end, or opens a
// WebSocket on the same URL, which takes none of a browser's six connections to a host. Each message of a
// socket has one or more whole events, or a comment. A socket gets a ping every 15 seconds, and is closed
// unless the response comes within 15 more.
//
// A browser applies no CORS to a socket, so this package does. The page's origin must have the host of the
// request, or that in X-Forwarded-Host, or else your middleware must allow it with credentials. Middleware
// that wraps the ResponseWriter needs the method Unwrap.
//
// # Errors
//
// An error has the content type application/problem+json. After no response, or a status of 500 or
// more without one of this package's codes, assume that the event may have been applied.
//
// A client sees the text of an error only if that is a [sheaf.Refusal], an error of Config.Decode, or one
// of [Deny]. Any other goes to Config.Logger, and the response has the id of that line. If a panic, a
// failed call, a cycle or a time-out has ended a command, the code is fault: it was undone, but an effect may stand
// after Stays or ErrInDoubt. If the method has added one of App.Errors to such an error, the code is refused, and the
// text is still hidden. So it is after a step to the command's own entity, or to an id that is too long.
// [Config.WriteError] does the same for your own handlers. The function of [Get] may also show a client
// the text of one of Config.Reasons.
//
// The code is unavailable if Config.Decode reports a temporary failure, if Config.Caller panics, or if the
// body of a request with a key arrives incomplete. An earlier attempt may then have been applied. If a
// request with a key is invalid, so were its earlier attempts, unless they reached a server with another
// Decode, event type or MaxBody.
//
// A panic is not remembered under its Idempotency-Key. But in a body with several events for one
// entity, a panic of the first is remembered unless the others panic too.
package web
