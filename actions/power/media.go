package power

import (
	"cmp"
	"context"
	"errors"
	"net/url"
	"path"

	"ringside/actions"
	"ringside/actions/reading/powerlog"
	"ringside/backends/bmc"
	"ringside/backends/bmc/bmcstate"
	"ringside/backends/fleet"
)

// keyBooted is the key of the step that waits for the image to boot. Package powerlog has the other keys.
const keyBooted = "booted"

var media = act{
	verb: "media", setsBoot: true, title: "Virtual media", does: "change the virtual CD of", surge: true,
	menu: actions.Menu{Spoken: "virtual media"},
	help: "Mount an image as a virtual CD, boot from it once, or eject it.",
	args: []actions.Arg{
		{Name: "image", Check: checkImage, Help: "URL of an ISO image that the BMC can reach", Suggest: func(*actions.Env, []fleet.Target) string { return "" }},
		{Name: "boot", Flag: true, Default: "false", Check: checkBool, Help: "power-cycle the host, and boot from the image once"},
		{Name: "eject", Flag: true, Default: "false", Check: checkBool, Help: "eject the image; if you also boot from it and wait, eject it when the host is back"},
		timeoutArg, waitArg,
	},
	parse: parseMedia, read: readMedia, notes: mediaNotes, lane: mediaSteps, next: reboot.next,
	same: func(s seen, p params) string {
		if p.bootsImage() || !sameImage(s.Image, p.Image) {
			return ""
		}
		return "already has " + cmp.Or(p.Image, "no image") + " mounted"
	},
}

func checkImage(text string) error {
	if u, err := url.Parse(text); err != nil || u.Scheme == "" || u.Host == "" {
		return errors.New("must be a URL, such as http://10.0.0.5/rescue.iso")
	}
	return nil
}

func (p params) bootsImage() bool { return p.Boot.Device == bmc.CDROM }

func parseMedia(a actions.Args, p *params) error {
	p.Eject = a["eject"] == "true"
	if a["boot"] == "true" {
		p.Boot = bmc.Boot{Device: bmc.CDROM, PersistentKnown: true}
		p.Virtual = true
	}

	// checkImage's error would repeat the secret.
	u, err := url.Parse(a["image"])
	if err != nil || u.User != nil || u.RawQuery != "" {
		return errors.New("the image's URL must have no login and no query, since it is stored with the run")
	}
	p.Image = u.String()

	switch {
	case p.Image == "" && (p.bootsImage() || !p.Eject):
		return errors.New("give an image to mount, or only eject")
	case p.Wait > 0 && !p.bootsImage():
		return errors.New("wait applies only with boot")
	case p.Image != "" && p.Eject && p.Wait == 0:
		return errors.New("the image can be ejected only after the host is back: add boot and wait")
	}
	return parseTimeout(a, p)
}

// sameImage allows for BMCs that report only the file's name.
func sameImage(reported, wanted string) bool {
	return reported == wanted || reported == path.Base(wanted)
}

func readMedia(ctx context.Context, j *job) (err error) {
	if j.seen.Image, err = j.Media(ctx); err != nil {
		return err
	}
	if j.params.Image != "" && j.seen.Image != "" && !sameImage(j.seen.Image, j.params.Image) {
		return errOccupied(j.seen.Image)
	}
	if !j.params.bootsImage() {
		return nil
	}

	if j.seen.Power != bmcstate.Off {
		if err := readWays(bmcstate.Cycle)(ctx, j); err != nil {
			return err
		}
	}
	return boot.read(ctx, j)
}

func errOccupied(image string) error {
	return errors.New(image + " is mounted, and may be in use: eject it first")
}

func mediaNotes(s seen, p params) (found []actions.Finding) {
	if !p.bootsImage() {
		return nil
	}

	found = append(loses(s, p), actions.NewFinding("media/boots", actions.Warn, "", "may start an installer: it boots from "+p.Image))
	if p.Eject && s.Carried == nil {
		found = append(found, actions.NewFinding("media/stays", actions.Warn, "", "the image stays mounted, since Ringside cannot see when the host is back"))
	}
	return found
}

func mediaSteps(j *job) []actions.Step {
	p, host := j.params, j.seen.Name
	if p.Image == "" {
		return []actions.Step{j.mediaStep(powerlog.KeyEject, "eject "+j.seen.Image+" from "+host, j.seen.Image, "")}
	}

	mount := j.mediaStep(powerlog.KeyMount, "mount "+p.Image+" on "+host, "", p.Image)
	if !p.bootsImage() {
		return []actions.Step{mount}
	}

	own := *j // a job remembers one request
	once := boot.step(&own)
	once.Key = powerlog.KeyBootOnce
	once.Timeout = max(p.Timeout, actions.DefaultStepTimeout) // an older iDRAC runs a job for it

	steps := append([]actions.Step{j.untilBooted(mount), j.untilBooted(once)}, j.thenWait(j.coldStartStep())...)
	if p.Eject && j.seen.Carried != nil {
		steps = append(steps, j.mediaStep(powerlog.KeyEject, "eject it from "+host, p.Image, ""))
	}
	if p.Virtual {
		steps = append(steps, j.bootedStep())
	}
	return steps
}

// imageBooter is a BMC whose boot device cdrom is its virtual drive.
type imageBooter struct{ Controller }

func (c imageBooter) Boot(ctx context.Context) (bmc.Boot, error) { return c.ImageBoot(ctx) }

func (c imageBooter) SetBoot(ctx context.Context, b bmc.Boot) (bmc.Boot, error) {
	return c.SetImageBoot(ctx, b)
}

// bootedStep says what is known of the boot. A host that is back may have passed over the image, and
// a boot setting is used up either way.
func (j *job) bootedStep() actions.Step {
	var doubt error
	return actions.Step{Key: keyBooted, Target: j.seen.Target, Name: "check what " + j.seen.Name + " booted from", Looks: true, Undo: undoNothing,
		Done: func(context.Context) (bool, error) { return doubt != nil, doubt },
		Do: func(ctx context.Context, _ actions.Progress) error {
			doubt = actions.Unconfirmed("the BMC does not report whether the image booted: check the host's console")
			if j.seen.Carried == nil {
				return nil
			}
			if now, err := j.Boot(ctx); err == nil && now.Device == bmc.CDROM {
				doubt = actions.Unconfirmed("the image may not have booted: the host is back, but its one-time boot setting is unused")
			}
			return nil
		}}
}

// untilBooted keeps a resume from repeating a step whose effect the boot has used up.
func (j *job) untilBooted(step actions.Step) actions.Step {
	inPlace := step.Done
	step.Done = func(ctx context.Context) (bool, error) {
		if !j.plan.Undo && !j.foundOff && j.earlier(j.plan.Kind).Ran() {
			return true, nil
		}
		return inPlace(ctx)
	}
	return step
}

// mediaStep replaces one image with another; "" is an empty drive. It leaves any third image alone.
func (j *job) mediaStep(key, name, from, to string) actions.Step {
	holds := func(image string) func(context.Context) (bool, error) {
		return func(ctx context.Context) (bool, error) {
			now, err := j.Media(ctx)
			return sameImage(now, image), cmp.Or[error](err, actions.Observed(cmp.Or(now, "no image")+" is mounted"))
		}
	}
	replace := func(from, to string) func(context.Context, actions.Progress) error {
		return func(ctx context.Context, _ actions.Progress) error {
			if now, err := j.Media(ctx); err != nil || !sameImage(now, from) {
				return actions.NothingDone(cmp.Or(err, errOccupied(now)))
			}
			return j.SetMedia(ctx, to)
		}
	}

	step := actions.Step{Key: key, Target: j.seen.Target, Name: name, Timeout: j.params.Timeout, Pace: pace,
		Done: holds(to), Do: replace(from, to), Undone: holds(from), Undo: replace(to, from)}
	step.Effects, step.UndoEffects = boot.effects(j.seen)
	if from != "" && checkImage(from) != nil {
		step.Undo, step.Final = nil, "the BMC does not report the image's URL"
	}
	return step
}
