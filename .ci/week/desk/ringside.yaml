environment: staging
hosts:
  - {name: "web[1-2]", ssh: {address: "{name}", sudo: true}}
  - {name: shop1, ssh: {address: shop1, sudo: true}}
engines:
  - {name: shop, address: "ssh://shop1"}
changes:
  - {name: site, hosts: "web[1-2]", directory: ansible, playbook: site.yml, settle: 4s}
sandboxes:
  - {name: copy, compose: shop/compose.yaml}
