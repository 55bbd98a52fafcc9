# The steps stand in the scripts of .ci, so that a machine without make can run them too.
STEPS := format tidy test bench

.PHONY: check gate changed long $(STEPS) vet lint vuln fmt

check:
	@.ci/check

# What CI runs for every commit, and every night.
gate:
	@.ci/run

long:
	@.ci/long

# The checks of what you have changed.
changed:
	@.ci/run changed

$(STEPS):
	@.ci/check $@

vet:
	@.ci/check vet vet_plain

lint:
	@.ci/check lines lint

# Known holes in what the module links. It asks vuln.go.dev, so it is no part of the gate.
vuln:
	@.ci/check vuln

fmt:
	@.ci/check fmt
