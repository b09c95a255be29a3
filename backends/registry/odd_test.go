package registry

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"os"
	"strconv"
	"strings"
	"testing"
	"time"

	"ringside/backends/fleet"
	lab "ringside/backends/lab/registry"
)

// shelf is a repository of unusual content that registries may hold.
type shelf struct {
	blobs     map[string][]byte
	manifests []shelved // dependencies first
}

type shelved struct {
	reference, mediaType string
	body                 []byte
}

func (s *shelf) blob(mediaType, content string) map[string]any {
	d := digestBytes([]byte(content))
	s.blobs[d] = []byte(content)
	return map[string]any{"mediaType": mediaType, "digest": d, "size": len(content)}
}

// put writes a manifest under a tag, or under its digest when tag is "".
func (s *shelf) put(tag, mediaType string, v map[string]any) map[string]any {
	v["schemaVersion"] = 2
	body, _ := json.MarshalIndent(v, "", "   ") // indented as Docker does; the bytes must be preserved
	d := digestBytes(body)
	if tag == "" {
		tag = d
	}
	s.manifests = append(s.manifests, shelved{tag, mediaType, body})
	return map[string]any{"mediaType": mediaType, "digest": d, "size": len(body)}
}

const (
	ociIndex    = "application/vnd.oci.image.index.v1+json"
	ociManifest = "application/vnd.oci.image.manifest.v1+json"
	ociConfig   = "application/vnd.oci.image.config.v1+json"
	ociLayer    = "application/vnd.oci.image.layer.v1.tar+gzip"
	ociEmpty    = "application/vnd.oci.empty.v1+json"
	docker      = "application/vnd.docker."
)

// tagOf returns the digest tag for a descriptor.
func tagOf(d map[string]any, suffix string) string {
	return strings.Replace(d["digest"].(string), ":", "-", 1) + suffix
}

// oddities fills a shelf with the given number of families, each of which has 16 tags.
func oddities(families int) *shelf {
	s := &shelf{blobs: map[string][]byte{}}
	type m = map[string]any
	for i := range families {
		n := strconv.Itoa(i)
		image := func(tag string, layers ...m) m {
			return s.put(tag, ociManifest, m{"config": s.blob(ociConfig, `{"architecture":"amd64","os":"linux","rootfs":{"type":"layers","diff_ids":[]},"n":"`+n+tag+`"}`), "layers": layers})
		}
		// artifact adds a referrer of subject and lists it as a registry without the referrers
		// API would.
		artifact := func(kind, content string, subject m) m {
			d := s.put("", ociManifest, m{"mediaType": ociManifest, "artifactType": kind, "config": s.blob(ociEmpty, "{}"), "layers": []m{s.blob(kind, content+n)}, "subject": subject})
			d["artifactType"] = kind
			return d
		}
		layer := s.blob(ociLayer, string(archive("layer"+n, 2000)))
		plain := image("v1."+n, layer)                                                                                     // without mediaType
		s.put("latest-"+n, ociManifest, m{"config": s.blob(ociConfig, "{}"), "layers": []m{layer, layer}})                 // the same layer twice
		image("empty." + n)                                                                                                // no layers
		image("nothing_"+n, s.blob("application/vnd.oci.image.layer.v1.tar", ""))                                          // an empty layer
		image("_"+strings.Repeat("Long.Name-", 12)+n, layer)                                                               // nearly 128 characters
		image("sha256-"+n+".sig", layer)                                                                                   // not a digest tag
		s.put("docker"+n, docker+"distribution.manifest.v2+json", m{"mediaType": docker + "distribution.manifest.v2+json", // like docker push
			"config": s.blob(docker+"container.image.v1+json", `{"os":"linux","n":`+n+`}`), "layers": []m{s.blob(docker+"image.rootfs.diff.tar.gzip", string(archive("docker"+n, 100)))}})
		s.put("chart-1.0.0_"+n, ociManifest, m{"config": s.blob("application/vnd.cncf.helm.config.v1+json", `{"name":"c`+n+`"}`),
			"layers": []m{s.blob("application/vnd.cncf.helm.chart.content.v1.tar+gzip", string(archive("chart"+n, 100)))}})
		s.put("artifact"+n, ociManifest, m{"mediaType": ociManifest, "artifactType": "application/vnd.example+json", "config": s.blob(ociEmpty, "{}"), "layers": []m{s.blob(ociEmpty, "{}")}})
		attested := image("", s.blob("application/vnd.in-toto+json", "attestation"+n))
		attested["platform"] = m{"os": "unknown", "architecture": "unknown"}
		inner := s.put("", ociIndex, m{"mediaType": ociIndex, "manifests": []m{plain, attested}})
		index := s.put("index"+n, ociIndex, m{"mediaType": ociIndex, "manifests": []m{inner, attested, plain}, "annotations": m{"a": "é <&>"}}) // nested index
		s.put("none"+n, ociIndex, m{"manifests": []m{}})
		// Signatures, both as digest tags and as referrers, including one on an SBOM.
		image(tagOf(plain, ".sig"), s.blob("application/vnd.dev.cosign.simplesigning.v1+json", "signed"+n))
		contents := artifact("application/spdx+json", "contents", index)
		signature := artifact("application/vnd.dev.cosign.artifact.sig.v1+json", "signature", contents)
		s.put(tagOf(index, ""), ociIndex, m{"mediaType": ociIndex, "manifests": []m{contents}})
		s.put(tagOf(contents, ""), ociIndex, m{"mediaType": ociIndex, "manifests": []m{signature}})
		image(tagOf(contents, ".att"), layer)
	}
	return s
}

// push fills a repository using raw requests and returns its tags.
func (s *shelf) push(t testing.TB, address, repository string) (tags []string) {
	t.Helper()
	pushBlobs(t, address, repository, s.blobs)
	for _, m := range s.manifests {
		resp := request(t, "PUT", "http://"+address+"/v2/"+repository+"/manifests/"+m.reference, m.mediaType, m.body)
		if resp.StatusCode != http.StatusCreated {
			said, _ := io.ReadAll(resp.Body)
			t.Fatalf("%s: %s %s", m.reference, resp.Status, said)
		}
		if !strings.Contains(m.reference, ":") {
			tags = append(tags, m.reference)
		}
	}
	return tags
}

// differs returns the first manifest that is missing from a registry or is not
// byte-for-byte identical there.
func (s *shelf) differs(t testing.TB, address, repository string) string {
	t.Helper()
	for _, m := range s.manifests {
		resp := request(t, "GET", "http://"+address+"/v2/"+repository+"/manifests/"+m.reference, "", nil)
		if b, _ := io.ReadAll(resp.Body); !bytes.Equal(b, m.body) {
			return fmt.Sprintf("%s: %s %s", m.reference, resp.Status, b)
		}
	}
	return ""
}

// syncOdd copies a whole repository as "ringside sync run" does, and reports the cost.
func syncOdd(t *testing.T, from, to *Registry, repository string) (behind, requests int) {
	t.Helper()
	ctx := within(t, 5*time.Minute)
	s, err := NewSync(fleet.Sync{Name: "s", Repositories: []string{repository}, Referrers: true}, from, to)
	if err != nil {
		t.Fatal(err)
	}
	f, err := s.Compare(ctx)
	if err != nil {
		t.Fatal(err)
	}
	requests = f.Requests
	c := s.Copier(f)
	for _, r := range f.Repositories {
		for _, y := range r.Tags {
			if y.State == Equal {
				continue
			}
			behind++
			res, err := c.Copy(ctx, Job{Repository: r.Name, Tag: y.Name, Digest: y.Source}, nil)
			if err != nil {
				t.Errorf("%s: %v", y.Name, err)
			}
			requests += res.SourceRequests + res.TargetRequests
		}
	}
	return behind, requests
}

func testOdd(t *testing.T, families int, a, b string) (repository string) {
	t.Helper()
	repository = fresh("odd")
	s := oddities(families)
	tags := s.push(t, a, repository)
	from, to := plain("a", a), plain("b", b)
	behind, requests := syncOdd(t, from, to, repository)
	if what := s.differs(t, b, repository); what != "" {
		t.Errorf("after the copy of %d tags: %s", behind, what)
	}
	t.Logf("%d tags: %d behind, %d requests", len(tags), behind, requests)
	if behind, again := syncOdd(t, from, to, repository); behind != 0 {
		t.Errorf("the next look finds %d tags behind, %d requests", behind, again)
	}
	return repository
}

// All content arrives byte for byte, including signatures of signatures.
func TestOdd(t *testing.T) {
	t.Parallel()
	for name, o := range map[string][2]lab.Options{
		"both list referrers": {}, "the target does": {{NoReferrers: true}, {}}, "the source does": {{}, {NoReferrers: true}}, "none does": {{NoReferrers: true}, {NoReferrers: true}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			r := newRig(t, o[0], o[1])
			testOdd(t, 2, r.a.Address(), r.b.Address())
		})
	}
}

// TestRealOdd is like TestOdd, between real registries. RINGSIDE_TEST_ODD=33 uses 500 tags.
func TestRealOdd(t *testing.T) {
	t.Parallel()
	families, _ := strconv.Atoi(os.Getenv("RINGSIDE_TEST_ODD"))
	for _, c := range []string{"AB", "AC", "CB"} {
		t.Run(c, func(t *testing.T) {
			t.Parallel()
			a, b := real(t, c[:1]), real(t, c[1:])
			repository := testOdd(t, max(2, families), a, b)
			for _, tag := range []string{"index0", "docker1", "_" + strings.Repeat("Long.Name-", 12) + "0"} {
				if x, y := skopeoDigest(t, a, repository, tag), skopeoDigest(t, b, repository, tag); x != y {
					t.Errorf("skopeo reads %s of %s, and %s of its copy", x, tag, y)
				}
			}
		})
	}
}
