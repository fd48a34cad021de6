#!/usr/bin/env bash
# A rustc wrapper that xtask uses to lint the workspace's crates. It runs clippy and skips code generation.
#
# `cargo clippy` does the same, but first checks every dependency, which takes longer than the lints themselves. Running
# under `cargo build` instead reuses the dependencies that were already compiled for the tests.
for argument; do
  shift
  case $argument in
    --emit=dep-info*) argument=--emit=dep-info,metadata ;;
    # Crates compiled by this script have only an .rmeta file, so fall back to that if the .rlib is missing.
    *=*.rlib) [ -e "${argument#*=}" ] || argument=${argument%.rlib}.rmeta ;;
  esac
  set -- "$@" "$argument"
done
exec clippy-driver "$@" -D warnings
