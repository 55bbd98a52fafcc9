package servertest

// CheckLoopback makes checkLoopback available to the tests.
var CheckLoopback = checkLoopback
