# Only pnpm reads this file. It refuses to install until each package's install script is explicitly allowed or denied.
packages: []
allowBuilds:
  esbuild: true
  fsevents: false
  workerd: true
