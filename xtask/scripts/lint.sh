#!/usr/bin/env bash
# Stands in for rustc on the workspace's crates while xtask lints them: runs clippy, and generates no code.
#
# `cargo clippy` does the same, but first checks every dependency, which takes longer than the lints themselves. Under
# `cargo build` the dependencies are those that the tests have compiled.
for argument; do
  shift
  case $argument in
    --emit=dep-info*) argument=--emit=dep-info,metadata ;;
    # A crate that went through this script has only its metadata.
    *=*.rlib) [ -e "${argument#*=}" ] || argument=${argument%.rlib}.rmeta ;;
  esac
  set -- "$@" "$argument"
done
exec clippy-driver "$@" -D warnings
