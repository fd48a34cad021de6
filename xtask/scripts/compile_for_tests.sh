#!/usr/bin/env bash
# A rustc wrapper that xtask uses for the workspace's crates when it compiles the tests. It applies settings that a
# cargo profile cannot express. See docs/decisions/0044-test-runs-and-benchmarks.md for the rationale.

# Never optimise test binaries. Cargo sets the level per package, but even where a library is worth optimising, its
# tests take longer to optimise than to run.
for argument; do
  [ "$argument" != --test ] || exec "$@" -C opt-level=0
done

# An incremental build means that someone is editing code, so add nothing that would slow down the rebuild.
[[ $* != *" incremental="* ]] || exec "$@"

# A non-incremental build is for a full test run, where the simulations run enough seeds for optimisation to pay off.
case $CARGO_PKG_NAME in
  # Use level 2, because at level 1 rustc reuses the dependencies' unoptimised instances of generic functions. The lower
  # inlining threshold keeps compile times down.
  conclave-conversation) set -- "$@" -C opt-level=2 -C llvm-args=-inline-threshold=30 ;;
  conclave-sim) set -- "$@" -C opt-level=1 ;;
  # This crate's profile enables debug assertions, but cargo relies on rustc's default, which is off in optimised code.
  conclave-topiclog) set -- "$@" -C opt-level=1 -C debug-assertions=on ;;
esac
exec "$@" -C codegen-units=1
