#!/usr/bin/env bash
# Runs a command in the processor time that nothing else wants.
set -euo pipefail

# Linux may first share the processors among sessions, and nodes and Open vSwitch have their own. So the command gets a session
# too, with the lowest weight.
env --default-signal=INT,QUIT setsid sh -c '{ echo 19 >/proc/self/autogroup; } 2>/dev/null; exec chrt --idle 0 "$@"' sh "$@" &
# Ctrl-C does not reach another session.
trap 'kill -- -$!' INT TERM HUP
wait $!
