#!/usr/bin/env bash
# Runs rustc on the workspace's crates while xtask compiles the tests, with settings that no cargo profile can express.
# docs/decisions/0044-test-runs-and-benchmarks.md has the reasons.

# Cargo optimises a whole package or none of it. Some libraries are worth it, but their tests take longer to optimise than to run.
for argument; do
  [ "$argument" != --test ] || exec "$@" -C opt-level=0
done

# Somebody who edits code wants the next build soon.
[[ $* != *" incremental="* ]] || exec "$@"

# A build without the incremental cache is for a whole run, in which the simulations have enough seeds to pay for optimisation.
case $CARGO_PKG_NAME in
  # At level 1, rustc calls the dependencies' unoptimised copies of generic functions. Less inlining keeps level 2 quick to compile.
  conclave-conversation) set -- "$@" -C opt-level=2 -C llvm-args=-inline-threshold=30 ;;
  conclave-sim) set -- "$@" -C opt-level=1 ;;
  # Its profile asks for assertions. Cargo leaves them to rustc's default, which is "off" in optimised code.
  conclave-topiclog) set -- "$@" -C opt-level=1 -C debug-assertions=on ;;
esac
exec "$@" -C codegen-units=1
