# shellcheck shell=bash
# Notes the command of ppn among these words, if it succeeded. CI fails if one of them never does.
note_command() { # STATUS WORD...
    local status=$1 words=" ${*:2} "
    [[ $status = 0 && -n ${PPN_COMMANDS-} && $words != *" --help "* && $words != *" --dry-run "* &&
        $words =~ [\ /]ppn(\ --json|\ --(socket|node|key)\ [^ ]+)*\ ([a-z][a-z-]*(\ [a-z][a-z-]*)?)\  ]] &&
        echo "${BASH_REMATCH[3]}" >>"$PPN_COMMANDS"
    return "$status"
}
