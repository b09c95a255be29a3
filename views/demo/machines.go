package demo

import (
	"context"
	"maps"
	"strconv"
	"time"

	"ringside/actions"
	"ringside/actions/reading/record"
	"ringside/backends/cloud"
	"ringside/backends/fleet"
	"ringside/backends/traffic"
)

// StartMachines gives a service of machines a live group in blue, as a deploy some days ago would have left it.
func StartMachines(f *fleet.Fleet, s fleet.Service) error {
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()

	clouds := cloud.NewSet(f, cloud.Options{Getenv: func(string) string { return "" }})
	defer clouds.Close()
	client, _ := clouds.Client(s.Machines.Cloud)

	run := actions.NewID(time.Now().Add(-3 * 24 * time.Hour))
	history := record.History{
		Releases: []record.Release{{Run: run, SwappedBy: run, WatchedBy: run}},
		Outcomes: []record.Outcome{{Release: run, Run: run, Trial: record.Watch, At: time.Now().UnixMilli()}},
	}

	var addresses []string
	for n := 1; n <= s.Machines.Count; n++ {
		tags := record.OwnerTags(s)
		maps.Copy(tags, map[string]string{
			fleet.LabelColour:  string(fleet.Blue),
			fleet.LabelRun:     run,
			fleet.LabelImage:   s.Machines.Image,
			fleet.LabelRelease: "3.1",
			fleet.LabelBy:      "li",
			fleet.LabelReplica: strconv.Itoa(n),
			record.TagCount:    strconv.Itoa(s.Machines.Count),
			record.TagPort:     strconv.Itoa(s.Machines.Port),
			cloud.TagOwner:     "li",
		})
		m := record.Machine{Instance: cloud.Instance{Tags: tags}}
		maps.Copy(tags, history.TagsFor(m))

		id, err := client.Create(ctx, cloud.Request{Name: record.MachineName(s.Name, fleet.Blue, run, n), Image: s.Machines.Image, Size: s.Machines.Size, Tags: tags, Token: run})
		if err == nil {
			m.Instance, err = client.Get(ctx, id)
		}
		if err == nil {
			err = client.Tag(ctx, id, record.OwnTags(m.Instance))
		}
		if err != nil {
			return err
		}
		addresses = append(addresses, m.Address())
	}
	return traffic.New(s, s.Traffic[0]).FillSlots(ctx, fleet.Blue, addresses)
}
