#!/bin/sh
# Registers a new init script as disabled. The links of a script that is already registered do not change.
[ "${2-}" != defaults ] || set -- "$1" defaults-disabled
exec /usr/sbin/update-rc.d "$@"
