# The steps stand in the scripts of .ci, so that a machine without make can run them too.
STEPS := format tidy vet lint test bench

.PHONY: check gate long $(STEPS) vuln fmt

check:
	@.ci/check

# What CI runs for every commit, and every night.
gate:
	@.ci/run

long:
	@.ci/long

$(STEPS):
	@.ci/check $@

# Known holes in what the module links. It asks vuln.go.dev, so it is no part of the gate.
vuln:
	@.ci/check vuln

fmt: bin/golangci-lint
	bin/golangci-lint fmt

bin/golangci-lint: tools/go.mod tools/go.sum
	@.ci/check tools
