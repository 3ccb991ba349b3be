#!/usr/bin/env bash
# SPDX-License-Identifier: ISC
# Runs the ppn-node in $PPN_RELEASE without --open, which the lab passes and 0.1.0 does not know.
arguments=()
while [ $# -gt 0 ]; do
    if [ "$1" = --open ]; then shift; else arguments+=("$1"); fi
    shift
done
exec "$PPN_RELEASE/bin/ppn-node" "${arguments[@]}"
