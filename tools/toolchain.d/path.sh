# SPDX-License-Identifier: ISC
# shellcheck shell=bash
# Sourced by scripts that use the toolchain. The one from "tools/toolchain install" is not in the machine's own PATH, so that
# other software keeps its compiler and its Node.js.
[[ ! -d /opt/ppn-toolchain/bin || :$PATH: = *:/opt/ppn-toolchain/bin:* ]] || PATH=/opt/ppn-toolchain/bin:$PATH
