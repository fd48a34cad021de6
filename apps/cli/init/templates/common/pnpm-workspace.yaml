# Only pnpm reads this file. It installs nothing until you have decided about each package's install script.
packages: []
allowBuilds:
  esbuild: true
  fsevents: false
  workerd: true
