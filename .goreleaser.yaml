# The definition of a release; docs/guides/install.md says how to run it.
#
# Two builds of one commit with the same tools are identical to the byte: every date is the
# commit's, and no path, host, user or umask gets into a file.
version: 2
project_name: ringside

env:
  - CGO_ENABLED=0
  - GOFLAGS=-trimpath

# In a clone without a remote, goreleaser reports the commit "none" and no date. The files
# then get a fixed date, and the binary gets its commit from the go command.
snapshot:
  version_template: >-
    {{ if envOrDefault "VERSION" "" }}{{ trimprefix .Env.VERSION "v" }}
    {{- else if eq .FullCommit "none" }}0.0.0+snapshot
    {{- else }}0.0.0+{{ replace (slice .CommitDate 0 10) "-" "" }}.{{ slice .FullCommit 0 7 }}{{ end }}

# The manual page and the completions come from the program itself.
before:
  hooks:
    - mkdir -p build/release/completions
    - >-
      go build -buildvcs=false -o build/release/ringside -ldflags "-s -w -X main.version={{ .Version }}
      -X main.date={{ if eq .FullCommit "none" }}2000-01-01T00:00:00Z{{ else }}{{ .CommitDate }}{{ end }}" .
    - sh -ec "cd build/release; ./ringside man >ringside.1; gzip -n9 <ringside.1 >ringside.1.gz"
    - sh -c "build/release/ringside completion bash >build/release/completions/ringside.bash"
    - sh -c "build/release/ringside completion zsh >build/release/completions/_ringside"
    - sh -c "build/release/ringside completion fish >build/release/completions/ringside.fish"

# RINGSIDE_TARGETS="linux/amd64 darwin/arm64" builds only those.
builds:
  - &build
    id: linux-amd64
    targets: [linux_amd64]
    skip: '{{ not (contains (envOrDefault "RINGSIDE_TARGETS" "linux/amd64") "linux/amd64") }}'
    flags: ['-buildvcs={{ if eq .FullCommit "none" }}auto{{ else }}false{{ end }}']
    ldflags:
      - -s -w -X main.version={{ .Version }}
      - '{{ if ne .FullCommit "none" }}-X main.commit={{ .FullCommit }}{{ if .IsGitDirty }}-dirty{{ end }} -X main.date={{ .CommitDate }}{{ end }}'
    mod_timestamp: '{{ if eq .FullCommit "none" }}946684800{{ else }}{{ .CommitTimestamp }}{{ end }}'
    hooks:
      post: sh scripts/notices "{{ .Path }}" build/release/{{ .Os }}_{{ .Arch }}/NOTICES
  - <<: *build
    id: linux-arm64
    targets: [linux_arm64]
    skip: '{{ not (contains (envOrDefault "RINGSIDE_TARGETS" "linux/arm64") "linux/arm64") }}'
  - <<: *build
    id: darwin-amd64
    targets: [darwin_amd64]
    skip: '{{ not (contains (envOrDefault "RINGSIDE_TARGETS" "darwin/amd64") "darwin/amd64") }}'
  - <<: *build
    id: darwin-arm64
    targets: [darwin_arm64]
    skip: '{{ not (contains (envOrDefault "RINGSIDE_TARGETS" "darwin/arm64") "darwin/arm64") }}'
  - <<: *build
    id: windows-amd64
    targets: [windows_amd64]
    skip: '{{ not (contains (envOrDefault "RINGSIDE_TARGETS" "windows/amd64") "windows/amd64") }}'
  - <<: *build
    id: windows-arm64
    targets: [windows_arm64]
    skip: '{{ not (contains (envOrDefault "RINGSIDE_TARGETS" "windows/arm64") "windows/arm64") }}'

archives:
  - name_template: &name "ringside_{{ .Version }}_{{ .Os }}_{{ .Arch }}"
    wrap_in_directory: true
    formats: [tar.gz]
    format_overrides:
      - {goos: windows, formats: [zip]}
    builds_info:
      owner: root
      group: root
      mode: 0755
      mtime: &date '{{ if eq .FullCommit "none" }}2000-01-01T00:00:00Z{{ else }}{{ .CommitDate }}{{ end }}'
    files:
      - {src: README.md, info: &file {owner: root, group: root, mode: 0644, mtime: *date}}
      - {src: CHANGELOG.md, info: *file}
      - {src: LICENSE, info: *file}
      - {src: "docs/*.md", info: *file}
      - {src: "docs/*/*.md", info: *file}
      - {src: "docs/pictures/*.svg", info: *file}
      - {src: "build/release/{{ .Os }}_{{ .Arch }}/NOTICES", strip_parent: true, info: *file}
      - {src: build/release/ringside.1, strip_parent: true, info: *file}
      - {src: "build/release/completions/*", dst: completions, info: *file}

nfpms:
  - file_name_template: *name
    formats: [deb, rpm]
    description: Terminal console for servers, containers, Swift, registries and deploys
    maintainer: The Ringside authors
    license: MIT
    section: admin
    priority: optional
    mtime: *date
    rpm: {buildhost: reproducible}
    overrides:
      deb: {suggests: [openssh-client]}
    contents:
      - {src: build/release/ringside.1.gz, dst: /usr/share/man/man1/ringside.1.gz, file_info: *file}
      - {src: build/release/completions/ringside.bash, dst: /usr/share/bash-completion/completions/ringside, file_info: *file}
      - {src: build/release/completions/ringside.fish, dst: /usr/share/fish/vendor_completions.d/ringside.fish, file_info: *file}
      - {src: build/release/completions/_ringside, dst: /usr/share/zsh/vendor-completions/_ringside, packager: deb, file_info: *file}
      - {src: build/release/completions/_ringside, dst: /usr/share/zsh/site-functions/_ringside, packager: rpm, file_info: *file}
      - {src: "build/release/{{ .Os }}_{{ .Arch }}/NOTICES", dst: /usr/share/doc/ringside/NOTICES, file_info: *file}
      - {src: scripts/ringside.tmpfiles, dst: /usr/lib/tmpfiles.d/ringside.conf, file_info: *file}
      - {src: scripts/ringside.service, dst: /usr/lib/systemd/system/ringside.service, file_info: *file}
      - {src: README.md, dst: /usr/share/doc/ringside/README.md, file_info: *file}
      - {src: CHANGELOG.md, dst: /usr/share/doc/ringside/CHANGELOG.md, file_info: *file}
      - {src: LICENSE, dst: /usr/share/doc/ringside/LICENSE, file_info: *file}
      - {src: LICENSE, dst: /usr/share/doc/ringside/copyright, packager: deb, file_info: *file}
      - {src: "docs/*.md", dst: /usr/share/doc/ringside/docs/, file_info: *file}
      - {src: "docs/guides/*.md", dst: /usr/share/doc/ringside/docs/guides/, file_info: *file}
      - {src: "docs/reference/*.md", dst: /usr/share/doc/ringside/docs/reference/, file_info: *file}
      - {src: "docs/development/*.md", dst: /usr/share/doc/ringside/docs/development/, file_info: *file}
      - {src: "docs/pictures/*.svg", dst: /usr/share/doc/ringside/docs/pictures/, file_info: *file}

sboms:
  - artifacts: binary
    documents: ["ringside_{{ .Version }}_{{ .Os }}_{{ .Arch }}.cdx.json"]
    cmd: sh
    args: [../scripts/sbom, $artifact, "{{ .Version }}", *date, $document] # runs in dist

checksum:
  name_template: checksums.txt

changelog:
  disable: true # scripts/release-notes takes them from CHANGELOG.md

release:
  disable: true # .github/workflows/release.yml uploads the files
