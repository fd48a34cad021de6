#!/usr/bin/env bash
# Runs rustc on the workspace's crates while xtask compiles the tests, with two settings that no cargo profile can express.

# Cargo optimises a whole package or none of it. Some libraries are worth it, but their tests take longer to optimise than to run.
for argument; do
  [ "$argument" != --test ] || exec "$@" -C opt-level=0
done
# Many small units help an incremental build. Without one, they only cost a second round of optimisation.
[[ $* == *" incremental="* ]] || exec "$@" -C codegen-units=1
exec "$@"
