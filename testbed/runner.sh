#!/bin/sh
# Runs a test program for cargo. The cluster tests mostly wait, and limit their own number, so each gets a thread.
case ${1##*/} in cluster-*) export RUST_TEST_THREADS=256 ;; esac
exec "$@"
