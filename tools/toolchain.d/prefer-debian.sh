# SPDX-License-Identifier: ISC
# shellcheck shell=bash
# Sourced by scripts that need the programs of tools/packages, and not a user's own versions or wrappers. The toolchain is the
# exception, because Debian's is too old: the links in bin find it in the user's PATH.
# shellcheck source=tools/toolchain.d/path.sh
. "${BASH_SOURCE[0]%/*}/path.sh"
export PPN_USER_PATH=${PPN_USER_PATH:-$PATH}
PATH=$(realpath "${BASH_SOURCE[0]%/*}")/bin:/usr/sbin:/usr/bin:$PATH
