# Sourced by the libraries of the system tests, which define fail and within.
# A test that does not pass ends in one of two ways:
#   fail MESSAGE   a wrong result or a broken promise. tools/test never tries it again.
#   late MESSAGE   nothing is wrong but a missed time limit. tools/test tries it once more, alone, and says so.
late_status=75

late() { # MESSAGE
    (only_late=1 && export only_late && fail "$@") | sed '1s/^FAILED: /LATE: /'
    exit $late_status
}

# Like within, for a promise that may take a while to show, such as "the VM is still there". If the command succeeds
# only in a further minute, the test was late. If it never does, this returns 1.
settles() { # SECONDS COMMAND...
    within "$@" && return 0
    within 60 "${@:2}" && late "'${*:2}' took more than $1 s"
}
