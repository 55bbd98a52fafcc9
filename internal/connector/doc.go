// Package connector holds what Sheaf's own sources, sinks and transports share with the engine. Programs
// implement their public interfaces, so those cannot gain a method or an argument.
//
//   - [Binder], [BadRecordPasser], [FreshReader] and [Certified] name their further methods. Such a value
//     reaches the engine through a program, so only a type assertion can find the method. Whoever asserts uses the
//     interface of this package, and whoever implements it says so with "var _". A changed signature
//     then fails the build, and does not turn the part off.
//   - [AppOf] tells a sink whose messages it gets, and [TellWayBack] lets it say how it is set back. A
//     program may wrap a sink in another, so both travel in the context.
//   - [JoinBatch] helps sinks that treat the messages of several epochs as one sequence.
package connector
