package docker

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"sync"

	"github.com/moby/moby/api/types/container"
	"github.com/moby/moby/client"

	"ringside/backends/base/safe"
)

// listing is one reading of some containers.
type listing struct {
	*Engine
	cl      client.APIClient
	options client.ContainerListOptions

	items   []container.Summary
	knowns  map[string]known
	digests map[string][]string // by image ID
}

func (e *Engine) newListing(cl client.APIClient, filters client.Filters) *listing {
	return &listing{Engine: e, cl: cl, options: client.ContainerListOptions{All: true, Filters: filters}, knowns: map[string]known{}, digests: map[string][]string{}}
}

func (l *listing) readItems(ctx context.Context) error {
	list, err := l.cl.ContainerList(ctx, l.options)
	if len(list.Items) > maxContainers {
		err = &reason{why: fmt.Sprintf("it lists more than %d containers", maxContainers), hint: "check that it is a Docker engine", lasting: true}
	}
	l.items = list.Items
	return l.fail("list containers", err)
}

func (l *listing) readKnowns(ctx context.Context, ids []string) error {
	knowns, err := l.inspectAll(ctx, l.cl, ids, inspectLimit)
	maps.Copy(l.knowns, knowns)
	return err
}

// readOtherKnowns inspects the containers that were not guessed, or have changed their state
// between the list and the inspection.
func (l *listing) readOtherKnowns(ctx context.Context, guessed []string) error {
	var ids []string
	for _, item := range l.items {
		k, ok := l.knowns[item.ID]
		if ok && k.state != State(item.State) || !ok && !slices.Contains(guessed, item.ID) {
			delete(l.knowns, item.ID)
			ids = append(ids, item.ID)
		}
	}
	return l.readKnowns(ctx, ids)
}

// readImages reads the digests that are still missing. A force-removed image has none.
func (l *listing) readImages(ctx context.Context, ids []string) error {
	var mu sync.Mutex
	var requests []func() error
	for _, id := range ids {
		if _, isRead := l.digests[id]; isRead {
			continue
		}
		requests = append(requests, func() error {
			image, _ := l.cl.ImageInspect(ctx, id)
			mu.Lock()
			defer mu.Unlock()
			l.digests[id] = image.RepoDigests
			return nil
		})
	}
	return l.together(requests...)
}

// containers returns what was read, sorted.
func (l *listing) containers() []*Container {
	out := make([]*Container, len(l.items))
	for i := range l.items {
		out[i] = l.container(&l.items[i], l.digests)
		if k, ok := l.knowns[out[i].ID]; ok {
			k.put(out[i])
		}
	}
	sortContainers(out)
	return out
}

// Labelled lists and inspects the containers that have all the given labels. Each label is
// "name" or "name=value". One that cannot be inspected is returned without Known.
func (e *Engine) Labelled(ctx context.Context, labels ...string) ([]*Container, error) {
	cl, err := e.openForReading(ctx)
	if err != nil {
		return nil, err
	}

	key := fmt.Sprint(labels)
	guessed := e.guess(key)
	l := e.newListing(cl, make(client.Filters).Add("label", labels...))
	err = e.together(
		func() error { return l.readItems(ctx) },
		func() error { return l.readImages(ctx, guessed.images) },
		func() error { return l.readKnowns(ctx, guessed.containers) },
	)
	if err != nil {
		return nil, err
	}

	e.noteGuess(key, l.items...)
	err = e.together(
		func() error { return l.readImages(ctx, guessOf(l.items...).images) },
		func() error { return l.readOtherKnowns(ctx, guessed.containers) },
	)
	if err != nil {
		return nil, err
	}

	out := l.containers()
	allInspected := true
	for _, c := range out {
		if k, ok := l.knowns[c.ID]; ok {
			c.State, c.Health = k.state, k.health
		} else {
			allInspected = false
		}
	}
	if allInspected {
		return out, nil
	}

	// A failed inspection does not prove that the container is gone.
	if err := l.readItems(ctx); err != nil {
		return nil, err
	}
	listed := guessOf(l.items...).containers
	return slices.DeleteFunc(out, func(c *Container) bool { return !c.Known && !slices.Contains(listed, c.ID) }), nil
}

// ListAround lists all containers, without their digests, and inspects only those that pick returns.
// If there are links, it inspects all, since the list does not say who has them. purpose names the
// caller's choice, so that the next reading can guess it.
func (e *Engine) ListAround(ctx context.Context, purpose string, pick func([]*Container) []*Container) ([]*Container, error) {
	cl, err := e.openForReading(ctx)
	if err != nil {
		return nil, err
	}

	guessed, l := e.guess(purpose), e.newListing(cl, nil)
	err = e.together(
		func() error { return l.readItems(ctx) },
		func() error { return l.readKnowns(ctx, guessed.containers) },
	)
	if err != nil {
		return nil, err
	}

	chosen := *l // it shares what is known
	if hasLinks := slices.ContainsFunc(l.items, func(s container.Summary) bool { return len(s.Names) > 1 }); !hasLinks {
		picked := map[string]bool{}
		for _, c := range pick(l.containers()) {
			picked[c.ID] = true
		}
		chosen.items = slices.DeleteFunc(slices.Clone(l.items), func(s container.Summary) bool { return !picked[s.ID] })
	}

	e.noteGuess(purpose, chosen.items...)
	err = chosen.readOtherKnowns(ctx, guessed.containers)
	return l.containers(), err
}

// List reads the engine and inspects all of its containers.
func (e *Engine) List(ctx context.Context) (*Facts, error) {
	const key = "[]"

	cl, err := e.openForReading(ctx)
	if err == nil && !e.isDistant() {
		err = e.ping(ctx, cl)
	}
	if err != nil {
		return nil, err
	}

	var f *Facts
	guessed := e.guess(key)
	l := e.newListing(cl, nil)
	records := sync.OnceValue(func() []Record {
		records, _ := e.Records(ctx) // the containers carry a copy
		return records
	})
	if e.isDistant() {
		safe.Go("docker records", func() { records() })
	}

	err = e.together(
		func() (err error) { f, err = e.readEngine(ctx, cl); return err },
		func() error { return l.readItems(ctx) },
		func() (err error) { l.digests, err = e.readDigests(ctx, cl); return err },
		func() error {
			if guessed.containers == nil {
				e.preparePipeline(ctx)
			}
			return l.readKnowns(ctx, guessed.containers)
		},
	)
	if err != nil {
		return nil, err
	}

	e.noteGuess(key, l.items...)
	if err := l.readOtherKnowns(ctx, guessed.containers); err != nil {
		return nil, err
	}
	if f.Containers = l.containers(); slices.ContainsFunc(f.Containers, mayHaveRecord) {
		f.Records = records()
	}
	return f, nil
}
