#!/bin/sh
# Runs no init script. The file systemctl in this folder explains why.
exit 0
