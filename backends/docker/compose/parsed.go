package compose

import (
	"context"
	"crypto/sha256"
	"fmt"
	"maps"
	"slices"
	"sync"

	"github.com/compose-spec/compose-go/v2/tree"
	"github.com/compose-spec/compose-go/v2/types"
)

// parsed is a project before its env_file and label_file are read, and what its reader noticed.
type parsed struct {
	project       *types.Project
	missing, used map[string]bool
	strange       []tree.Path
}

// inputSum is a hash of everything that a parsed project depends on.
type inputSum [sha256.Size]byte

// parseCache holds recent projects, since a deploy needs the same one for its plan, its guards
// and its steps.
type parseCache struct {
	mu      sync.Mutex
	byInput map[inputSum]parsed
}

const maxParsed = 128

var recent parseCache

func (c *parseCache) get(input inputSum) (parsed, bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	p, known := c.byInput[input]
	return p, known
}

func (c *parseCache) put(input inputSum, p parsed) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.byInput == nil || len(c.byInput) >= maxParsed {
		c.byInput = map[inputSum]parsed{}
	}
	c.byInput[input] = p
}

// load returns a project that the caller may change. It parses the files only if they or the
// variables have changed, or if they name other Compose files, which only the library reads.
func (r *reader) load(ctx context.Context, env types.Mapping, resolve bool) (*types.Project, error) {
	input := r.sumInput(env, resolve)
	if p, known := recent.get(input); known {
		maps.Copy(r.missing, p.missing)
		maps.Copy(r.used, p.used)
		r.strange = append(r.strange, p.strange...)
		return copyProject(p.project), nil
	}

	others := &strangers{dirs: map[string]bool{r.dir: true}}
	project, err := r.parse(ctx, env, resolve, others)
	if err == nil && !others.asked {
		recent.put(input, parsed{copyProject(project), maps.Clone(r.missing), maps.Clone(r.used), slices.Clone(r.strange)})
	}
	return project, err
}

func (r *reader) sumInput(env types.Mapping, resolve bool) inputSum {
	sum := sha256.New()
	fmt.Fprintf(sum, "%q %q %t %q", r.dir, r.Service, resolve, map[string]string(env)) // fmt sorts a map
	for _, f := range r.files {
		fmt.Fprintf(sum, " %q %d %s", f.Filename, len(f.Content), f.Content)
	}
	return inputSum(sum.Sum(nil))
}

// copyProject makes a deep copy, which the library offers only as part of a change.
func copyProject(p *types.Project) *types.Project { return p.WithServicesDisabled() }
