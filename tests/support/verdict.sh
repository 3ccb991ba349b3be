# Sourced by the libraries of the system tests, which define fail. A test that does not pass ends in one of two ways:
#   fail MESSAGE   a wrong result or a broken promise. tools/test never tries it again.
#   late MESSAGE   nothing is wrong but a missed time limit. tools/test tries it once more, alone, and says so.
late_status=75

late() { # MESSAGE
    (only_late=1 && export only_late && fail "$@") | sed '1s/^FAILED: /LATE: /'
    exit $late_status
}
