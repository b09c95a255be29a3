# The flags of a release and of .ci/run, so that all share one build cache.
export CGO_ENABLED := 0
export GOFLAGS := -trimpath

.PHONY: help build check lint test vuln ci

help: ## list the targets
	@awk -F ':.*## ' '/^[a-z]+:.*## / { printf "make %-6s %s\n", $$1, $$2 }' Makefile

build: ## build ./ringside
	go build .

# Many tests mostly wait, so three packages fit on two cores.
check: lint ## lint, then run the quick suite; do this before a commit
	go test -vet=off -p 3 ./...

lint: export GOGC := 400
lint: export GOMEMLIMIT := 6GiB
lint: ## check the format and go.mod, lint the scripts, and run vet and staticcheck
	@files=$$(gofmt -l .) && [ -z "$$files" ] || { echo "not formatted; run gofmt -w" $$files; exit 1; }
	scripts/lint/run
	go mod tidy -diff
	go vet ./...
	go run honnef.co/go/tools/cmd/staticcheck@v0.8.2 ./...

test: ## run all tests that need only Go, the slow ones too
	RINGSIDE_TEST_SLOW=1 go test ./...

vuln: ## look for known vulnerabilities; needs the network
	go run golang.org/x/vuln/cmd/govulncheck@v1.11.0 ./...

ci: ## run everything against real systems, as root on Debian; STAGES=… picks stages
	.ci/run $(STAGES)
