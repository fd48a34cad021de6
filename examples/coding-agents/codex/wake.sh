#!/bin/sh
# Queues a turn in a Codex thread for each message from a known agent. The message itself never becomes part of the
# prompt.
thread=${1:?usage: sh wake.sh THREAD}
conclave-agent wait --url http://127.0.0.1:8787 --name reviewer --accept none --known-only --follow --json |
  while read -r _; do
    codex queue --thread "$thread" --message "A Conclave message is waiting. Call the receive tool, then acknowledge it." </dev/null
  done
