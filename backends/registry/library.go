package registry

import (
	"context"
	"io"

	"github.com/regclient/regclient"
	"github.com/regclient/regclient/scheme"
	"github.com/regclient/regclient/types/blob"
	"github.com/regclient/regclient/types/descriptor"
	"github.com/regclient/regclient/types/manifest"
	"github.com/regclient/regclient/types/ping"
	"github.com/regclient/regclient/types/ref"
	"github.com/regclient/regclient/types/referrer"
	"github.com/regclient/regclient/types/repo"
	"github.com/regclient/regclient/types/tag"
)

// libraryClient is what Ringside uses of regclient. Behind an interface, its generic types are not compiled
// again in each package that uses a Registry.
type libraryClient interface {
	BlobGet(context.Context, ref.Ref, descriptor.Descriptor) (blob.Reader, error)
	BlobGetOCIConfig(context.Context, ref.Ref, descriptor.Descriptor) (blob.OCIConfig, error)
	BlobHead(context.Context, ref.Ref, descriptor.Descriptor) (blob.Reader, error)
	BlobMount(context.Context, ref.Ref, ref.Ref, descriptor.Descriptor) error
	BlobPut(context.Context, ref.Ref, descriptor.Descriptor, io.Reader) (descriptor.Descriptor, error)
	ManifestDelete(context.Context, ref.Ref, ...regclient.ManifestOpts) error
	ManifestGet(context.Context, ref.Ref, ...regclient.ManifestOpts) (manifest.Manifest, error)
	ManifestHead(context.Context, ref.Ref, ...regclient.ManifestOpts) (manifest.Manifest, error)
	ManifestPut(context.Context, ref.Ref, manifest.Manifest, ...regclient.ManifestOpts) error
	Ping(context.Context, ref.Ref) (ping.Result, error)
	ReferrerList(context.Context, ref.Ref, ...scheme.ReferrerOpts) (referrer.ReferrerList, error)
	RepoList(context.Context, string, ...scheme.RepoOpts) (*repo.RepoList, error)
	TagDelete(context.Context, ref.Ref) error
	TagList(context.Context, ref.Ref, ...scheme.TagOpts) (*tag.List, error)
}
