// Package edge tests a service from outside, with public tools that know only its OpenAPI document. The step
// edge of .ci/long installs these tools.
package edge
