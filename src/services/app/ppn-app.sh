#!/bin/sh
# SPDX-License-Identifier: ISC
# ppn-app applies a recipe in a guest, and checks and updates its app. It needs a POSIX shell and busybox or coreutils;
# packages and HTTPS also need apt and systemd. docs/internals/apps.md has its states and its failure table.
set -eu
export PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin
export LC_ALL=C.UTF-8 DEBIAN_FRONTEND=noninteractive UCF_FORCE_CONFFOLD=1 NEEDRESTART_SUSPEND=1 HOME=/root
umask 022
program=/usr/local/sbin/ppn-app
state=/var/lib/ppn-app
recipe=$state/recipe
busy=75 no_script=76 # exit codes, which question.h knows
newline='
'

die() {
    echo "$*" >&2
    exit 1
}
has_systemd() { [ -d /run/systemd/system ]; }

# These helpers start as few processes as they can, because each one costs about 10 ms in an emulated VM.
scratch() { echo "$state/tmp/$(cat /proc/sys/kernel/random/boot_id)"; }
read_line() { line= && { [ ! -f "$1" ] || IFS= read -r line <"$1" || :; }; } # FILE; sets $line
make_folder() { [ -d "$1" ] || mkdir -p "$1"; }
text_of() { [ ! -f "$1" ] || cat "$1"; }
differs() { { [ -s "$1" ] || [ -s "$2" ]; } && ! cmp -s "$1" "$2"; } # a missing file counts as empty
names_in() { for file in "$1"/*; do [ ! -f "$file" ] || lines "${file##*/}"; done; }

# Replaces the file atomically, so after a power cut it is either the old or the new one.
write() { # PATH MODE, with the text on standard input
    make_folder "${1%/*}/"
    (umask 077 && cat >"$1.ppn-new")
    chmod "$2" "$1.ppn-new"
    sync "$1.ppn-new"
    mv -f "$1.ppn-new" "$1"
}

# A lock is a link to its owner's pid, because Debian's busybox has no flock, and earlier runners read the same links.
# It is free as soon as the owner has ended, and no daemon can inherit it.
try_lock() { take_link "$1" "/run/ppn-app.$1"; } # NAME
is_locked() { [ -L "/run/ppn-app.$1" ] && owner=$(readlink "/run/ppn-app.$1") && can_own "$1" "$owner"; } # NAME

# A stale link may be replaced only by the owner of its guard, LINK.PID. The guard is a lock of the same kind, and one
# rename turns it into the link, so a runner can be killed at any step.
take_link() { # NAME LINK
    [ -L "$2" ] || { ln -sT $$ "$2" 2>/dev/null; return; }
    owner=$(readlink "$2") && ! can_own "$1" "$owner" || return 1
    set -- "$1" "$2" "$owner" "$2.$owner" # NAME LINK OLD-OWNER GUARD, because the recursion would overwrite variables
    # An earlier runner's guard is a folder that names no owner. That runner needs milliseconds, unless it was killed.
    if [ -d "$4" ]; then sleep 5 && set -- "$1" "$2" "$3" "$4/guard"; fi
    take_link "$1" "$4" || return 1
    [ "$(readlink "$2")" = "$3" ] && ! can_own "$1" "$3" || { rm "$4"; return 1; }
    mv -f "$4" "$2" || return 1
    [ ! -d "$2.$3" ] || rmdir "$2.$3" 2>/dev/null || :
}

# Pids are reused, so only another runner whose command takes this lock counts. If such a runner has merely been given
# the last owner's pid, it finds its own pid in the link, and takes the lock properly.
can_own() { # NAME PID
    [ "$2" != $$ ] && read_verb "$2" || return 1
    case $1:$verb in "$1:$1" | job:action | job:refresh) ;; *) return 1 ;; esac
}
read_verb() { # PID; sets $verb, or fails if that process is not a runner
    [ -d "/proc/$1" ] && verb=$(tr '\0 ' ' _' 2>/dev/null <"/proc/$1/cmdline") || return 1
    case $verb in *sh\ *ppn-app\ *) verb=${verb#*ppn-app } && verb=${verb%% *} ;; *) return 1 ;; esac
}

# The shell reaps a background job at any time, after which "kill -0" could find another process with its pid.
is_child() { read_line "/proc/$1/stat" 2>/dev/null && case ${line##*) } in [!Z]" $$ "*) ;; *) false ;; esac; } # PID

# 100 bits, without the characters that people confuse.
new_secret() { head -c 1024 /dev/urandom | LC_ALL=C tr -dc a-km-np-z2-9 | cut -c 1-20; }

# The subshell uses no variable of this file after the first export, because a setting may have the same name.
run_script_of() ( # FOLDER NAME [COMMAND-BEFORE-IT...]
    script=$1/scripts/$2
    shift 2
    [ -s "$script" ] || exit 0
    read_line "$script"
    case $line in '#!'*) set -- "$@" "$script" ;; *) set -- "$@" /bin/sh -e "$script" ;; esac
    read_line "$recipe/domain" && PPN_DOMAIN=$line
    read_line "$recipe/web" && PPN_WEB=$line
    if [ -e "$state/sync" ]; then PPN_SYNC=yes; else PPN_SYNC=no; fi
    export PPN_DOMAIN PPN_WEB PPN_SYNC PPN_LOGINS="$state/logins" PPN_COUNTERS="$state/counters"
    for PPN_SETTING in "$state"/settings/*; do
        case $PPN_SETTING in *'*' | *.ppn-new) continue ;; esac
        if [ -e "${PPN_SETTING%/settings/*}/verbatim/${PPN_SETTING##*/}" ]; then
            PPN_VALUE=$(cat "$PPN_SETTING" && echo .) # the dot keeps the line breaks at its end
        else
            PPN_VALUE=$(cat "$PPN_SETTING").
        fi
        export "${PPN_SETTING##*/}=${PPN_VALUE%.}"
    done
    cd /
    exec "$@"
)
run_script() { [ ! -s "$recipe/scripts/$1" ] || run_script_of "$recipe" "$@"; }

# ---- the VM's machine ----

# Finds the address of the VM's machine. Its answer may be run as root, so it must not come from the LAN's router or
# from a name server. The pool's interface is the one with fixed routes through fe80::1, and the machine has the first
# address of that interface's network.
find_machine() {
    nic=$(ip -6 route | awk '$3 == "fe80::1" && $1 != "default" && !/proto ra|expires/ { print $5; exit }')
    machine=$(ip -4 route | awk -v nic="$nic" '$2 == "dev" && $3 == nic && sub(/\.0\/[0-9]+$/, ".1", $1) { print $1; exit }')
    [ -n "$machine" ]
}

# A VM with a LAN interface gets its default route from the LAN, so it has none while that interface is down. This adds
# a fallback route, and the router's route takes precedence.
keep_route() {
    ip -4 route | grep -q '^default' || ! find_machine || ip -4 route add default via "$machine" metric 30000 2>/dev/null || :
}

# The header adds the teams to the list of people. A machine that has no teams ignores it, so one request always gives
# a consistent list.
ask_machine() { # PATH [TEXT-TO-POST]
    find_machine || return 1
    if command -v curl >/dev/null; then
        curl -fs -m 20 --noproxy '*' -H 'PPN-Teams: yes' ${2:+--data-binary "$2"} "http://$machine/$1"
    else
        http_proxy='' timeout 20 wget -qO- --header 'PPN-Teams: yes' ${2:+--post-data "$2"} "http://$machine/$1" 2>/dev/null
    fi
}

# ---- packages ----

# Runs apt-get or dpkg, and waits up to half an hour for another instance to finish. Their output is shown only if they
# fail.
package_tool() {
    for _ in $(seq 360); do
        "$@" </dev/null >"$state/apt.log" 2>&1 && return
        grep -qE 'Could not get lock|lock was locked by' "$state/apt.log" || break
        sleep 5
    done
    tail -n 20 "$state/apt.log" >&2
    return 1
}
apt_get() {
    package_tool apt-get -qy --no-install-recommends -o Dpkg::Use-Pty=0 -o Acquire::Retries=3 \
        -o Dpkg::Options::=--force-confdef -o Dpkg::Options::=--force-confold "$@"
}

# These two finish what a power cut has interrupted. dpkg alone cannot repair a half-unpacked package.
prepare_dpkg() { package_tool dpkg --force-confdef --force-confold --configure -a 2>/dev/null || :; }
prepare_apt() {
    apt_get --error-on=any update || die "The package lists cannot be fetched. Check that the VM can reach the internet."
    apt_get --fix-broken --no-remove install || die "An earlier installation cannot be finished; the lines above say why."
}

install_packages() { # PACKAGE...
    [ $# -gt 0 ] || return 0
    command -v apt-get >/dev/null || die "The recipe names packages, but this system has no apt. Choose Debian or Ubuntu."
    prepare_dpkg
    # shellcheck disable=SC2016 # dpkg's own variable
    if [ "$(dpkg-query -Wf '${db:Status-Abbrev}\n' -- "$@" 2>/dev/null | grep -c '^.i ')" -ge $# ] && [ -z "$(dpkg --audit)" ]; then
        package_tool apt-mark manual -- "$@"
        return
    fi
    echo "Installing $*"
    prepare_apt
    apt_get --no-upgrade --no-remove install -- "$@" || die "The packages cannot be installed; the lines above say why."
    apt_get clean
}

upgrade_packages() {
    command -v apt-get >/dev/null || return 0
    echo "Updating the packages"
    versions=$(dpkg-query -W)
    prepare_dpkg
    prepare_apt
    apt_get --with-new-pkgs upgrade || die "The packages cannot be updated; the lines above say why."
    # Programs keep their old libraries until they start again.
    [ "$(dpkg-query -W)" = "$versions" ] || touch /run/reboot-required
    apt_get autoremove # old kernels would fill the disk
    apt_get clean
}

# ---- files and settings ----

# A project can have many thousands of files, so no program is started for each.
each() { tr '\n' '\0' | xargs -0r "$@"; } # COMMAND..., with one argument a line on standard input
exists() { [ -e "$1" ] || [ -L "$1" ]; }
move() { if [ -e /sys/fs/selinux/enforce ]; then mv -fZ "$@"; else mv -f "$@"; fi; }

# A manifest has lines "TYPE SHA-256 MODE:UID:GID PATH". The types are f, l, d, and D for a folder of data, whose sum is
# "none" if the user does not have that folder locally. In a revert, u is a file that the VM had and no recipe listed.
# Earlier runners kept plain folders, whose files are known only by their sums and by whether they are programs.
list_files() ( # FOLDER
    text_of "$1/data-folders" | sed 's|^|D - - /srv/compose/|; s|/\.$||'
    cd "$1/files" 2>/dev/null || exit 0
    { find . -type f -perm -100 | each sha256sum | sed 's/  \./ 0755 /'
        find . -type f ! -perm -100 | each sha256sum | sed 's/  \./ 0644 /'; } | sed 's/^/f /' | sort -k 4
)
manifest_of() { if [ -f "$1/manifest" ]; then cat "$1/manifest"; else list_files "$1"; fi; } # FOLDER
last_manifest() {
    if [ -d "$state/files" ] && [ ! -e "$state/files/.use-manifest" ]; then
        list_files "$state"
    elif [ -f "$state/manifest" ]; then
        sed '/^u/d' "$state/manifest"
    fi
}

# Compares a recipe's manifest with the previous manifest, and not with the disk. So changes that the app or a user has
# made to a file are kept until the recipe changes that file. A data folder is copied in full, and only if the VM does
# not have it; nothing in it is removed. Prints lines "VERB LINE ATTRIBUTES PATH". The verbs are copy, keep, write and
# chmod; and remove, unlink and rmdir. A file that would be overwritten gets edited or foreign, plus unlisted if it is
# not in the previous manifest. Any such file or link that is not in that manifest also gets adopt, even if its contents
# are the same.
compare_manifests() {
    awk '
        function in_data(at) { while (sub(/\/[^\/]*$/, "", at)) if (type[at] == "D") return at; return "" }
        function same_mode(a, b) { return a ~ /:/ && b ~ /:/ ? a == b : substr(a, 2, 1) % 2 == substr(b, 2, 1) % 2 }
        /^=/ { part = $0; next }
        { path = substr($0, index($0, "/")) }
        part == "=old" { old[++olds] = path; old_type[path] = $1; old_sum[path] = $1 $2; old_mode[path] = $3 }
        part == "=new" { new[++news] = path; type[path] = $1; sum[path] = $1 $2; mode[path] = $3 }
        part == "=present" { present[path] = substr($1, 1, 1) }
        part == "=sums" { actual[path] = "f" $1 }
        END {
            for (i = 1; i <= news; i++) {
                p = new[i]; verb = ""
                if (type[p] == "D") verb = present[p] ? "keep" : sum[p] == "Dnone" ? "" : "copy"
                else if (!present[p] && sum[p] == old_sum[p] && present[in_data(p)]) continue # the app has deleted it
                else if (!present[p] || (type[p] == "d" ? old_type[p] ~ /[fl]/ : sum[p] != old_sum[p])) verb = "write"
                else if (type[p] != "l" && type[p] == old_type[p] && !same_mode(mode[p], old_mode[p])) verb = "chmod"
                if (verb) print verb, i, mode[p], p
                if (verb == "write" && present[p] ~ /[-l]/ && !old_type[p]) print "adopt - -", p
                if (verb == "write" && present[p] == "-" && (!actual[p] || (actual[p] != sum[p] && actual[p] != old_sum[p]))) {
                    print (length(old_sum[p]) > 2 ? "edited" : "foreign"), i, "-", p
                    if (!old_type[p]) print "unlisted - -", p
                }
            }
            for (i = 1; i <= olds; i++) {
                p = old[i]
                if (type[p] == old_type[p] || type[p] == "D" || in_data(p)) continue
                if (old_type[p] present[p] == "f-" && (part != "=sums" || actual[p] == old_sum[p])) print "remove - -", p
                if (old_type[p] present[p] == "ll") print "unlink - -", p
                if (old_type[p] present[p] == "dd") print "rmdir - -", p
            }
        }'
}

facts() { # FOLDER
    manifests=$(echo '=old' && last_manifest && echo '=new' && manifest_of "$1")
    lines "$manifests" '=present'
    lines "$manifests" | cut -sd ' ' -f 4- | sort -u | each stat -c '%A %n' 2>/dev/null || :
}

# Only the files that would be replaced or removed are read. A first pass finds them. Sets $changes.
find_changes() { # FOLDER
    known=$(facts "$1")
    changes=$(lines "$known" | compare_manifests)
    has_changes edited foreign remove || return 0
    changes=$({ lines "$known" '=sums' && changed 'edited|foreign|remove' | each sha256sum; } | compare_manifests)
}
lines() { printf '%s\n' "$@"; }
with() { awk "/^($1) /"' { print substr($0, index($0, "/")) }'; } # VERBS
changed() { [ -z "$changes" ] || printf '%s\n' "$changes" | with "$1"; } # VERBS; $changes is from find_changes
# Most runs need only a few of the verbs. This test starts no process, so it is a cheap way to skip the pipelines of the
# others.
has_changes() { # VERB...
    for verb; do
        case $newline$changes in *"$newline$verb "*) return 0 ;; esac
    done
    return 1
}
# Outside a Compose project, a foreign file is mostly a package's default, which is not worth a warning.
overwritten() { changed edited && changed foreign | sed -n '\|^/srv/compose/|p'; }

copy_data() { # FOLDER
    ! has_changes copy || changed copy | sort | while IFS= read -r path; do
        ! exists "$path" || continue
        mkdir -p "${path%/*}"
        rm -rf "$path.ppn-new"
        move "$1/data$path" "$path.ppn-new"
        sync
        mv "$path.ppn-new" "$path"
    done
    [ ! -d "$1/data" ] || rm -r "$1/data"
}

# A file such as .env may hold the only copy of a password.
keep_old() { # COMMAND..., with the paths on standard input
    while IFS= read -r path; do
        [ -d "$state/replaced${path%/*}" ] || mkdir -p "$state/replaced${path%/*}"
        "$@" "$path" "$state/replaced$path.$now"
    done
}

# A container keeps writing to a replaced file until the container is recreated. A hard link receives those writes, and
# needs no disk space.
link_or_copy() { ln "$1" "$2" 2>/dev/null || cp -p "$1" "$2"; }
# shellcheck disable=SC3013 # dash and busybox have it
is_same_file() { [ ! -L "$1" ] && [ ! -L "$2" ] && [ "$1" -ef "$2" ]; }

# A folder that the VM does not have is moved as a whole. For any other folder, its files are moved together. A path
# that is missing has been moved already.
move_files() { # with the paths on standard input
    folder=
    while IFS= read -r path; do
        exists "$recipe/files$path" && ! is_same_file "$recipe/files$path" "$path" || continue
        while [ ! -d "${path%/*}/" ]; do path=${path%/*}; done
        if [ -d "$recipe/files$path" ] && [ ! -L "$recipe/files$path" ]; then
            [ -d "$path" ] || move "$recipe/files$path" "$path"
            continue
        fi
        [ ! -d "$path" ] || [ -L "$path" ] || rmdir "$path" ||
            die "$path is a folder in the VM, but a file in the recipe. Rename one of them."
        if [ "${path%/*}/" != "$folder" ] || [ $# -ge 100 ]; then
            [ $# = 0 ] || move "$@" "$folder"
            set --
        fi
        folder=${path%/*}/
        set -- "$@" "$recipe/files$path"
    done
    [ $# = 0 ] || move "$@" "$folder"
}

set_modes() {
    for attributes in $(lines "$changes" | awk '$1 == "chmod" && !seen[$3]++ { print $3 }'); do
        same=$(lines "$changes" | awk -v wanted="$attributes" '$3 == wanted' | with chmod)
        case $attributes in *:*) lines "$same" | each chown -h "${attributes#*:}" ;; esac
        lines "$same" | each chmod "${attributes%%:*}"
    done
}

change_files() {
    ! has_changes edited foreign remove ||
        now=$(date +%Y%m%d-%H%M%S)-$(new_secret | cut -c 1-6) # a revert can come in the same second
    if has_changes edited foreign; then
        changed 'edited|foreign' | keep_old link_or_copy
        overwritten | sed "s|.*|& was edited in the VM. That version is now $state/replaced&.$now|"
    fi
    ! has_changes remove || changed remove | keep_old mv
    ! has_changes unlink || changed unlink | each rm
    ! has_changes rmdir || changed rmdir | sort -r | each rmdir 2>/dev/null || :
    ! has_changes chmod || set_modes
    sync
    # Until all files are moved, the manifest has no checksum for them. So after a failure, the next recipe writes them
    # again.
    lines "$changes" | awk '$1 == "write" { open[$2] } NR > FNR { if (FNR in open) sub(/ [^ ]+/, " -"); print }' - "$recipe/manifest" |
        write "$state/manifest" 600
    drop_copies
    changed write | move_files
    sync
}

# Earlier runners kept copies of the recipe's files, which would hide the manifest. They are moved away in one step,
# because a part of them would be taken for the whole.
drop_copies() {
    [ -d "$state/files" ] || return 0
    rm -rf "$recipe/obsolete"
    mv "$state/files" "$recipe/obsolete"
}

write_files() {
    [ -f "$recipe/manifest" ] || list_files "$recipe" | write "$recipe/manifest" 600
    find_changes "$recipe"
    [ -z "$changes" ] || change_files
    write "$state/manifest" 600 <"$recipe/manifest"
    drop_copies
    rm -rf "$recipe/files" "$recipe/obsolete"
}

# Only a value that has a marker in "verbatim" keeps its trailing line breaks. Scripts have never been given the
# trailing line break of a secret that was generated here.
store_value() { # FOLDER NAME
    make_folder "$state/verbatim"
    : >"$state/verbatim/$2"
    write "$state/settings/$2" 600 <"$recipe/$1/$2"
}

store_settings() {
    for name in $(names_in "$recipe/settings"); do store_value settings "$name"; done
    for name in $(names_in "$recipe/defaults"); do [ -e "$state/settings/$name" ] || store_value defaults "$name"; done
    for name in $(text_of "$recipe/secrets"); do
        [ -e "$state/settings/$name" ] || new_secret | write "$state/settings/$name" 600
    done
}

# ---- HTTPS ----

wants_proxy() { has_systemd && [ -s "$recipe/web" ] && [ "$(cat "$recipe/web")" != 443 ]; }

# Stores the VM's published domains, as lines "internal NAME" and "public NAME", and makes Caddy serve them. The
# marker "internal" outlives the list, so that a restored VM does not become public by default.
refresh_domains() {
    answer=$(ask_machine domains) && [ "$answer" != "$(text_of "$state/domains")" ] || return 0
    case $answer in
    *'internal '*) touch "$state/internal" ;;
    public*) rm -f "$state/internal" ;;
    esac
    lines "$answer" | write "$state/domains" 644
    refresh_proxy
    touch /run/ppn-app.changed
}
may_have_domain() { [ -s "$recipe/web" ] || [ -s "$recipe/domain" ] || [ -e "$recipe/compose" ]; }
domains_of() { text_of "$state/domains" | sed -n "s/^$1 \([a-z0-9.-]*\)\$/\1/p"; } # internal|public

acme='acme-v02.api.letsencrypt.org'

# Without a TLS setting of its own, such as "protocols", Caddy would show the pool's certificate for the domain too.
# After a failure, it would use the staging server until that succeeds, which the CAA record does not allow.
caddy_site() { # DOMAIN OPTION-OF-THE-ISSUER...
    lines "$1 {" 'tls {' 'protocols tls1.2 tls1.3' 'issuer acme {' "test_dir https://$acme/directory"
    shift
    lines "$@" '}' '}' "reverse_proxy 127.0.0.1:$port" '}'
}

# Port 80 is left to the app, so the challenge for a public domain uses port 443. For an internal one, Caddy opens port
# 402 (PPN_PORT_ACME) during a challenge, and serves nothing else there.
caddyfile() {
    port=$(cat "$recipe/web") domain=$(text_of "$recipe/domain")
    case $port$domain in *[!a-zA-Z0-9.-]*) die "The recipe's port or domain is not valid." ;; esac
    printf '%s\n' '# Written by ppn-app.' '{' 'admin unix//var/lib/caddy/admin.sock' 'auto_https disable_redirects' '}'
    [ ! -s /etc/ssl/ppn/cert.pem ] ||
        printf '%s\n' ':443 {' 'tls /etc/ssl/ppn/cert.pem /etc/ssl/ppn/key.pem' "reverse_proxy 127.0.0.1:$port" '}'
    for name in $(domains_of internal); do caddy_site "$name" disable_tlsalpn_challenge 'alt_http_port 402'; done
    for name in $({ lines "$domain" && domains_of public; } | sort -u); do
        grep -qsxF "internal $name" "$state/domains" || caddy_site "$name" disable_http_challenge
    done
}

# Caddy renews a certificate when a third of its lifetime is left. So with a quarter left, it has been failing for a while.
certificate_problem() { # DOMAIN
    dates=$(timeout 20 openssl s_client -connect 127.0.0.1:443 -servername "$1" -verify_hostname "$1" -verify_return_error \
        </dev/null 2>/dev/null | openssl x509 -noout -dates 2>/dev/null | sed 's/.*=//') || dates=
    if [ -z "$dates" ] && [ ! -e "$state/proxy" ]; then
        echo "problem certificate-missing warning The app serves HTTPS itself, and has no valid certificate for $1." \
            "Remove its port 443, and set it up again."
    elif [ -z "$dates" ]; then
        echo "problem certificate-missing warning It has no valid certificate for $1. Check the domain's DNS records."
    else
        start=$(date -d "${dates%"$newline"*}" +%s) end=$(date -d "${dates#*"$newline"}" +%s)
        [ $((4 * (end - $(date +%s)))) -gt $((end - start)) ] ||
            echo "problem certificate-expiring warning The certificate for $1 has not been renewed, and expires on" \
                "$(date -ud "@$end" +%F). Check the domain's DNS records."
    fi
}

# A public domain may have a web server that uses no HTTPS, so it is checked only if Caddy serves it.
https_findings() {
    [ ! -e "$state/internal" ] || echo internal
    if [ -e "$state/proxy" ]; then echo 'https runner'; else echo 'https app'; fi
    [ -f "$state/domains" ] || return 0
    for name in $(domains_of internal; [ ! -e "$state/proxy" ] || domains_of public); do certificate_problem "$name"; done
    sed -n 's/^[[:space:]]*"location": "\(.*\)",\{0,1\}$/acme \1/p' \
        /var/lib/caddy/.local/share/caddy/acme/$acme-directory/users/default/default.json 2>/dev/null || :
}

stop_proxy() {
    [ -e "$state/proxy" ] || return 0
    systemctl --quiet disable --now caddy
    rm "$state/proxy"
}

# Caddy is installed even while the pool has no HTTPS, so that no package is needed when it is switched on.
install_proxy() {
    wants_proxy || return 0
    if [ ! -e "$state/proxy" ] && [ -n "$(ss -Hltn sport = :443)" ]; then return 0; fi # the app has its own
    touch "$state/proxy"
    # The package's default Caddyfile would occupy port 80.
    [ -e /etc/caddy/Caddyfile ] || echo | write /etc/caddy/Caddyfile 644
    install_packages caddy openssl
    systemctl --quiet enable caddy
    rm -f "$state/Caddyfile"
}

# Without HTTPS in the pool, or on a rented machine, the VM gets no certificate.
refresh_proxy() {
    [ -e "$state/proxy" ] || return 0
    if ! systemctl --quiet is-enabled ppn-certificate.timer 2>/dev/null && installer=$(ask_machine certificate); then
        sh -c "$installer" >/dev/null 2>&1 || :
    fi
    [ ! -e /etc/ssl/ppn/key.pem ] || chown caddy /etc/ssl/ppn/key.pem
    text=$(caddyfile)
    [ "$text" != "$(text_of "$state/Caddyfile")" ] || systemctl --quiet is-failed caddy || return 0
    echo "$text" | write /etc/caddy/Caddyfile 644
    systemctl restart caddy || die "Caddy, which serves HTTPS, does not start. In the VM, journalctl -u caddy says why."
    echo "$text" | write "$state/Caddyfile" 644
}

# ---- a larger disk ----

# Sets $volume and $disk to the folders in /sys of the root file system's device and of its disk. A container has neither.
find_disk() {
    volume=$(awk '$5 == "/" { number = $4 == "/" ? $3 : "none" } END { print number }' /proc/self/mountinfo)
    volume=$(readlink -f "/sys/dev/block/$volume") && [ -b "/dev/${volume##*/}" ] || volume=
    if [ -e "$volume/partition" ]; then disk=${volume%/*}; else disk=$volume; fi
}
read_size() { size= && { [ -z "$disk" ] || read -r size <"$disk/size"; }; }
read_sizes() { read_size && sizes="$size $(stat -fc %b /)"; }
has_grown() { [ -e /run/ppn-app.grown ] && read -r seen </run/ppn-app.grown && [ "$seen" = "$sizes" ]; }

# The disk may be full, so nothing is written to it. growpart exits with 1 if the partition already fills the disk.
grow_root() {
    [ -n "$disk" ] || return 0
    if [ "$disk" != "$volume" ] && command -v growpart >/dev/null; then
        TMPDIR=/run growpart "/dev/${disk##*/}" "$(cat "$volume/partition")" || [ $? = 1 ] || return
    fi
    case $(stat -fc %T /) in
    ext*) ! command -v resize2fs >/dev/null || resize2fs "/dev/${volume##*/}" ;;
    xfs) xfs_growfs / ;;
    esac
}

# The sizes are noted in /run, so each boot finishes what a power cut has interrupted.
grow() {
    until try_lock grow; do sleep 1; done
    find_disk
    read_sizes
    if grow_root && { is_interrupted || run_script grow timeout 3600 </dev/null; }; then
        rm -f /run/ppn-app.grow-failed
        echo "$sizes" >/run/ppn-app.grown
        touch /run/ppn-app.changed
    else
        rm -f /run/ppn-app.grown
        touch /run/ppn-app.grow-failed
        die "The app cannot use the new space on its disk; the lines above say why."
    fi
}

# ---- status, actions and restore ----

need_script() { # NAME
    if is_interrupted || [ ! -d "$recipe" ]; then echo "The app is being set up." >&2 && exit $busy; fi
    [ -s "$recipe/scripts/$1" ] || { echo "The recipe has no $1 script." >&2 && exit $no_script; }
}

# The script's own exit code must not look like one of the runner's.
answer() { run_script "$@" || exit 1; } # NAME [COMMAND-BEFORE-IT...]

status() {
    need_script status
    sh $program refresh 0 </dev/null >&2 || :
    answer status timeout 120 </dev/null
}

is_refreshing() { owner=$(readlink /run/ppn-app.job) && read_verb "$owner" && [ "$verb" = refresh ]; }

# It takes the jobs' lock, because reverting a setup or an update would undo the action. It waits 20 seconds for other
# work, but 60 for a refresh, which nobody has asked for. The node gives up after 120.
action() { # NAME [PERSON], with the fields on standard input
    timeout=60
    until need_script action && try_lock job; do
        if is_refreshing; then timeout=$((timeout - 1)); else timeout=$((timeout - 3)); fi
        [ $timeout -gt 0 ] || { echo "Other work is running in the VM." >&2 && exit $busy; }
        sleep 1
    done
    [ ! -s "$recipe/scripts/report" ] || trap 'touch /run/ppn-app.changed' EXIT
    [ -e "$recipe/unfinished" ] || (refresh_people) </dev/null >&2 || :
    export PPN_ACTION="$1" PPN_PERSON="${2-}"
    answer action timeout 600
    # A change must be safe from a restore by the time the owner learns that it is done.
    ! has_unsaved_counters || (refresh_counters) </dev/null >&2 || :
}

# A restore can take hours, during which logins must still be removable. So it has a lock of its own, which the jobs
# wait for.
restore() { # [STAGE]
    need_script restore
    export PPN_STAGE="${1-}"
    [ -z "$PPN_STAGE" ] || grep -q PPN_STAGE "$recipe/scripts/restore" ||
        { echo '{"error": {"message": "Its recipe cannot stage files. Set the app up again with a newer recipe"}}' && exit 1; }
    try_lock restore || { echo "Other work is running in the VM." >&2 && exit $busy; }
    trap 'touch /run/ppn-app.changed' EXIT
    answer restore
}

# It only reads, and can take hours, so it takes no lock.
download() {
    need_script download
    answer download
}

# ---- check, people and watch ----

http_status() { # PORT
    if command -v curl >/dev/null; then
        curl -s -m 60 --noproxy '*' -o /dev/null -w '%{http_code}' "http://127.0.0.1:$1/"
    else
        http_proxy='' timeout 60 wget -S -O /dev/null "http://127.0.0.1:$1/" 2>&1 | awk '$1 ~ /^HTTP/ { print $2; exit }'
    fi
}

check() {
    [ -d "$recipe" ] || { echo "This VM has no recipe." && return 1; }
    if [ -e "$state/Caddyfile" ] && [ -e "$state/proxy" ] && ! systemctl --quiet is-active caddy; then
        echo "Caddy, which serves HTTPS, does not run." && return 1
    fi
    if [ -s "$recipe/scripts/check" ]; then
        run_script check timeout 60 </dev/null
    elif [ -s "$recipe/web" ]; then
        case $(http_status "$(cat "$recipe/web")") in [234]??) ;; *) echo "Its web port gives no answer." && return 1 ;; esac
    else
        [ ! -e "$recipe/unfinished" ]
    fi
}

# Without a service manager, nothing starts later than the recipe's script.
wait_for_app() {
    echo "Waiting for the app to answer"
    if has_systemd; then tries=60 pause=5; else tries=5 pause=1; fi
    until check >"$state/check.log" 2>&1; do
        tries=$((tries - 1))
        [ $tries -gt 0 ] || { tail -n 20 "$state/check.log" && die "The app does not answer: the recipe's check fails."; }
        sleep $pause
    done
}

# If the machine does not answer, the logins are left unchanged.
refresh_people() {
    [ -s "$recipe/scripts/people" ] && people=$(ask_machine people) || return 0
    [ ! -e "$state/people" ] || [ "$people" != "$(cat "$state/people")" ] || return 0
    rm -f "$state/people"
    teams=$(lines "$people" | sed -n 's/^team //p')
    lines "$people" | sed '/^team /d; /^$/d' | run_script people env "PPN_TEAMS=$teams" timeout 600 ||
        { touch /run/ppn-app.people-failed && die "The recipe's people script failed."; }
    rm -f /run/ppn-app.people-failed
    sync
    printf '%s\n' "$people" | write "$state/people" 600
}

has_unsaved_counters() { differs "$state/counters" "$state/counters-saved"; }
counters_above() { # LIST OTHER-LIST
    lines "$2" = "$1" | awk '$0 == "=" { compares = 1 } !compares { other[$1] = $2 } compares && $2 + 0 > other[$1] + 0'
}

# The pool has a higher counter only if this disk has missed a change. The script may then remove logins that the
# people script must add again.
take_counters() { # with the pool's in $pooled
    if [ -n "$(counters_above "$pooled" "$(text_of "$state/counters")")" ]; then
        rm -f "$state/people"
        lines "$pooled" | run_script counters timeout 600 ||
            { touch /run/ppn-app.access-outdated && die "The recipe's counters script failed."; }
    fi
    [ ! -e /run/ppn-app.access-outdated ] || rm -f /run/ppn-app.access-outdated
}

# A request holds 100 counters (services/https/core/request.h). An answer that shows no progress ends the loop.
save_counters() { # with the pool's in $pooled
    own=$(text_of "$state/counters") last_batch=
    while batch=$(counters_above "$own" "$pooled" | sed -n 1,100p) && [ -n "$batch" ]; do
        [ "$batch" != "$last_batch" ] && pooled=$(ask_machine counters "$batch${newline}end$newline") || return 1
        last_batch=$batch
    done
    ! has_unsaved_counters || lines "$own" | write "$state/counters-saved" 600
}

refresh_counters() {
    [ -s "$recipe/scripts/counters" ] || return 0
    if pooled=$(ask_machine counters) && take_counters && save_counters; then
        [ ! -e /run/ppn-app.counters-failed ] || rm /run/ppn-app.counters-failed
    elif has_unsaved_counters; then
        touch /run/ppn-app.counters-failed
    fi
}

# A service runs this before it admits anybody. It takes no lock, because a setup may be waiting for that service. If
# the machine is silent for 30 seconds or refuses (22 from curl), the app starts, and a later refresh catches up.
await_counters() {
    [ -s "$recipe/scripts/counters" ] || return 0
    read_line /proc/uptime && deadline=$((${line%%.*} + 30))
    until pooled=$(ask_machine counters); do
        [ $? != 22 ] && read_line /proc/uptime && [ "${line%%.*}" -lt "$deadline" ] || return 0
        sleep 1
    done
    take_counters
}

reads_sync() { grep -qs PPN_SYNC "$recipe"/scripts/*; }

# The machine takes a second to answer, so it is queried only if the recipe uses the result. After a change, the
# recipe's report runs soon.
refresh_sync() {
    reads_sync || return 0
    case $(ask_machine sync) in
    yes) [ -e "$state/sync" ] || { touch "$state/sync" && sync && touch /run/ppn-app.changed; } ;;
    no) [ ! -e "$state/sync" ] || { rm "$state/sync" && touch /run/ppn-app.changed; } ;;
    esac
}

# After a failed setup the app may still answer, but its people script does not run.
has_stale_logins() {
    [ -s "$recipe/scripts/people" ] && ! is_interrupted && { [ -e "$recipe/unfinished" ] || [ -e /run/ppn-app.people-failed ]; }
}

# Blocks that are reserved for root are of no use to the app, so they do not count.
usage() {
    read_line "$recipe/data-folder"
    { { [ -n "$line" ] && timeout 20 df -Pk "$line"; } || df -Pk /; } 2>/dev/null |
        awk '$3 + $4 > 0 { printf "usage %.0f %.0f\n", $3 * 1024, ($3 + $4) * 1024; exit }'
}

# An error can keep the app's backups from being deleted, so only a successful report may clear it.
own_findings() {
    reported=$(run_script report timeout 60 </dev/null 2>/dev/null) ||
        { { lines "$reported" && text_of "$state/errors"; } | awk '!seen[$1, $2]++' && return 1; }
    lines "$reported"

    case $reported in
    *' error '*)
        errors=$(lines "$reported" | grep '^problem [^ ]* error ') || :
        [ "$errors" = "$(text_of "$state/errors")" ] || lines "$errors" | write "$state/errors" 600 || :
        ;;
    *) [ ! -e "$state/errors" ] || rm "$state/errors" ;;
    esac
}

# Warns from six months before the system's security updates end. Debian's os-release does not state that date, but its
# long-term support ends on 30 June of every second year: in 2028 for Debian 12, and in 2030 for Debian 13.
support_problem() (
    ID='' VERSION_ID='' SUPPORT_END=''
    # shellcheck source=/dev/null
    [ ! -f /etc/os-release ] || . /etc/os-release
    case $ID:$VERSION_ID:$SUPPORT_END in
    *:2[0-9][0-9][0-9]-[01][0-9]-[0-3][0-9]) ;;
    debian:11:) SUPPORT_END=2026-08-31 ;;
    debian:[1-9][0-9]:) SUPPORT_END=$((2004 + 2 * VERSION_ID))-06-30 ;;
    *) exit 0 ;;
    esac

    # Dates are compared as numbers of the form YYYYMMDD. In the first half of a year, six months earlier is in the year before.
    month_day=${SUPPORT_END#*-} today=$(date -u +%Y%m%d)
    last_day=${SUPPORT_END%%-*}${month_day%-*}${month_day#*-}
    system="its operating system" advice="Move its data to a new app with a newer system."
    [ "$ID" != debian ] || system="Debian $VERSION_ID"
    if [ "$today" -gt "$last_day" ]; then
        echo "problem support-ended warning Security updates for $system ended on $SUPPORT_END. $advice"
    elif [ "$today" -ge $((last_day % 10000 > 700 ? last_day - 600 : last_day - 9400)) ]; then
        echo "problem support-ending warning Security updates for $system end on $SUPPORT_END. $advice"
    fi
)

# During a setup the recipe is asked only why its app does not answer.
findings() { # ok|failed
    { is_interrupted && [ "$1" = ok ] && text_of "$state/errors"; } || own_findings || [ "$1" = failed ] ||
        lines '' "problem report-failed warning It cannot check itself for problems. Set the app up again."
    echo
    usage
    [ ! -e /run/ppn-app.grow-failed ] || echo "problem grow-failed warning It cannot use the new space on its disk. Restart it."
    ! has_stale_logins ||
        echo "problem people-failed warning People whom you remove keep their logins, and new ones get none. Set the app up again."
    [ ! -e /run/ppn-app.access-outdated ] || echo "problem access-outdated error It cannot apply the changes of access" \
        "that its disk has missed, so it may stay closed. Check that the disk has space, and restart it."
    [ ! -e /run/ppn-app.counters-failed ] || echo "problem counters-failed warning The pool cannot record its changes of" \
        "access, so a restore would undo them. Run it on one of your own machines, and upgrade that machine."
    https_findings || :
    support_problem || :
}

# The node keeps only 4 KiB of the port, and three problems (lib/model/guest_report.h). Errors come first.
shorten() {
    LC_ALL=C tr -d '\000-\011\013-\037' | cut -b 1-200 | LC_ALL=C awk '
        /^usage [0-9]+ [0-9]+$/ && !usages++
        /^(https runner|https app|internal|acme [^ ]+)$/ && !seen[$1]++
        /^problem [^ ]+ error ./ && shown++ < 3
        /^problem [^ ]+ warning ./ && warnings < 3 { warning[++warnings] = $0 }
        END { for (i = 1; i <= warnings && shown++ < 3; i++) print warning[i] }'
}

# The seed's scripts use the same port, and only one program can have it open.
report() { # ok|failed
    port=/dev/virtio-ports/org.ppn.ready.0
    # While an app is starting it is checked often, and it needs the CPU itself, so most rounds skip the report.
    if [ "$1" = ok ] || [ "$pause" = 30 ] || [ $((round % 6)) = 0 ]; then found=$(findings "$1" | shorten; ! reads_sync || echo sync); fi
    for _ in 1 2 3; do
        [ -e $port ] && ! (lines "$found" "app $1" >$port) 2>/dev/null || return 0
        sleep 1
    done
}

is_interrupted() { [ -d "$state/next" ] || { [ -e "$recipe/unfinished" ] && [ ! -e "$recipe/failed" ]; }; }

# Sleeps between checks, and returns early when there is something new to do or to report. A starting app is checked
# often, but only after its setup has ended, because the setup needs the CPU.
rest() {
    left=30 before=$size
    while sleep 5 && read_size && [ "$left" -gt 5 ] && [ ! -e /run/ppn-app.changed ] && [ "$size" = "$before" ]; do
        [ "$pause" = 30 ] || is_interrupted || break
        left=$((left - 5))
    done
    [ ! -e /run/ppn-app.changed ] || rm /run/ppn-app.changed
}

# The node refuses updates while a process "job resume" exists (update_scripts.c). A setup starts the watcher, and that
# process would outlive the setup, so it is started only when no other job is running.
resume_setup() {
    while is_interrupted; do
        if ! is_locked job && ! is_locked restore && is_interrupted; then
            sh $program job resume </dev/null >>"$state/log" 2>&1 && return
            [ $? = $busy ] || return
        fi
        sleep 5
    done
}

watch() {
    try_lock watch || exit 0
    for folder in "$state"/tmp/*; do [ "$folder" = "$(scratch)" ] || rm -rf "$folder"; done
    resume_setup &
    pause=5 round=0 grower=none
    find_disk
    while :; do
        keep_route
        read_sizes
        if ! has_grown && ! is_child "$grower" && ! is_locked grow; then
            sh $program grow >/dev/null &
            grower=$!
        fi
        if check >/dev/null 2>&1; then
            report ok
            pause=30
        else
            report failed
        fi
        # The refresh runs in parallel with the checks, so that a slow script does not make the app appear unresponsive.
        if { [ $pause = 30 ] || [ $((round % 10)) = 9 ]; } && needs_refresh; then sh $program refresh $round & fi
        round=$((round + 1))
        rest
    done
}

needs_refresh() { [ -s "$recipe/scripts/people" ] || [ -s "$recipe/scripts/counters" ] || may_have_domain || reads_sync; }

refresh() { # ROUND
    [ -d "$recipe" ] && [ ! -e "$recipe/unfinished" ] && try_lock job || return 0
    refresh_sync || : # logins must follow the people also on a full disk
    [ "$1" = 0 ] || (refresh_counters) || : # a status request is round 0, and should not wait another second
    refresh_people
    [ "$1" = 0 ] || ! may_have_domain || refresh_domains
    [ $(($1 % 10)) != 9 ] || refresh_proxy
}

# ---- plan and apply ----

plan_values() { # FOLDER
    for name in $(names_in "$1/settings"); do
        if [ ! -e "$state/settings/$name" ] || differs "$1/settings/$name" "$state/settings/$name"; then echo "set $name"; fi
    done
    for name in $(names_in "$1/defaults"); do
        [ -e "$state/settings/$name" ] || [ -e "$1/settings/$name" ] || echo "set $name to its default"
    done
    for name in $(text_of "$1/secrets"); do
        [ -e "$state/settings/$name" ] || [ -e "$1/settings/$name" ] || echo "make the secret $name"
    done
    if [ -e "$1/domain" ] && differs "$1/domain" "$recipe/domain"; then echo "change the domain"; fi
}

plan_parts() { # FOLDER
    for name in $(text_of "$1/packages"); do grep -qsxF -e "$name" "$recipe/packages" || echo "install $name"; done
    [ -z "$changes" ] || lines "$changes" | awk -v shown=100 '
        { verb = $1 == "chmod" ? "set the owner and mode of" : $1 == "unlink" ? "remove" : $1 }
        verb ~ /^(copy|write|set|remove)/ && (++count[verb] <= shown || /compose\/\.env$/) { print verb, substr($0, index($0, "/")) }
        END { for (verb in count) if (count[verb] > shown) print verb, count[verb] - shown, "more files" }'
    plan_values "$1"
    ! differs "$1/web" "$recipe/web" || echo "change the web port"
    for name in preflight setup fetch update check people status action report grow restore download counters; do
        ! differs "$1/scripts/$name" "$recipe/scripts/$name" || echo "store the $name script"
    done
}

need_recipe() { [ -f "$1/ppn-app" ] && [ -f "$1/name" ] || die "$1 is not a recipe as ppn up sends it."; } # FOLDER

plan() { # FOLDER, with its $changes
    parts=$(plan_parts "$1")
    if [ -n "$parts" ]; then
        lines "$parts"
    elif differs "$1/recipe.yaml" "$recipe/recipe.yaml"; then
        echo "store the recipe"
    fi
    [ ! -e $program ] || cmp -s "$1/ppn-app" $program || echo "update ppn-app"
    if is_interrupted || [ -e "$recipe/failed" ]; then echo "finish the last setup"; fi
}

new_compose() ( # FOLDER ARGUMENT...
    export PPN_ROOT="$1/files"
    shift
    sh "$PPN_ROOT/usr/local/sbin/compose" "$@"
)

# Under another name, a project would get empty volumes, and its new containers would share its folders with the old
# ones.
need_same_project() { # FOLDER
    before=$(compose config 2>/dev/null | sed -n 's/^name: //p')
    after=$(new_compose "$1" config 2>/dev/null | sed -n 's/^name: //p')
    [ -z "$before" ] || [ "$before" = "$after" ] || [ -z "$(compose ps --all --quiet)" ] ||
        die "The project is named $before in the VM, and as $after it would not find its volumes. Undo the change of its name." \
            "If it is a different project, give it a VM of its own." \
            "Or, to begin with empty volumes, first run this in the VM: sudo compose down"
}

# Prints what ppn up needs to tell this VM's Compose project from the one in the folder (up_project.c).
identify() { # FOLDER
    read_line "$recipe/origin" && lines "origin $line"
    command -v docker-compose >/dev/null || return 0
    compose config 2>/dev/null | names_and_images old
    new_compose "$1" config 2>/dev/null | names_and_images new
}
names_and_images() { sed -n "s/^name: /$1-name /p; s/^    image: /$1-image /p"; } # PREFIX

# Where the engine is installed, it reads a Compose project before any file is replaced.
validate() { # FOLDER
    [ -e "$1/compose" ] && command -v docker-compose >/dev/null || return 0
    said=$(new_compose "$1" config --quiet 2>&1) && need_same_project "$1" && return
    lines "$said" | sed "s|$1/files||g" >&2
    die "Compose refuses these files, so the app stays as it is."
}

# A folder stops counting as data when its mount is removed or gets :ro, and the user's local version of it may then be
# months old. Compose files and env files are the only files that arrive before the plan, and are never data.
protect_data() { # FOLDER, with its $changes
    [ -e "$1/compose" ] && has_changes unlisted || return 0
    at_risk=$(changed unlisted | while IFS= read -r path; do
        case $path in /srv/compose/*) exists "$1/files$path" || lines "$path" ;; esac
    done)
    [ -n "$at_risk" ] || return 0
    lines "$at_risk" | sed -n '1,20s/$/ differs from your copy/p' >&2
    die "That may be the app's data, so nothing is replaced. To keep it, move your copy out of the project's folder." \
        "To send yours, first rename that file or its folder in the VM."
}

show_plan() { # FOLDER
    need_recipe "$1"
    validate "$1"
    find_changes "$1"
    protect_data "$1"
    ! has_changes keep || changed keep | sed 's/$/ stays as it is in the VM, because a container can write there/' >&2
    ! has_changes edited foreign ||
        overwritten | sed "s|\$| has changed in the VM too. Yours replaces it, and that version goes to $state/replaced|" >&2
    plan "$1"
}

# Tells ppn up how much disk space is free, which lines of the manifest it must send, and the first few files that would
# be removed.
show_needs() { # with $changes
    [ ! -e "$state/internal" ] || echo '=internal'
    df -Pk "$state/" /var/lib 2>/dev/null | awk 'NR == 2 && $2 > 0 { print "=free", $4 }'
    lines "$changes" | awk '
        $1 == "write" || $1 == "copy" { if (last && $2 > last + 1) { print "=need", first, last; last = 0 } if (!last) first = $2; last = $2 }
        END { if (last) print "=need", first, last }'
    ! has_changes remove unlink || changed 'remove|unlink' | awk 'NR <= 100 || /compose\/\.env$/ { print "=gone", $0 }'
}

need_files() { # FOLDER
    has_changes write copy || return 0
    lines "$changes" | sed -n 's|^write [^/]*|files|p; s|^copy [^/]*|data|p' | (cd "$1" && each ls -d) >/dev/null 2>&1 ||
        die "Files in the VM have changed since they were compared. Nothing was done."
}

# Copies the files that will be replaced or removed, unless TO already has them.
save_files() { # FROM TO OPTIONS-OF-CP
    make_folder "$2"
    has_changes write remove unlink || return 0
    changed 'write|remove|unlink' | sort -u | while IFS= read -r path; do
        if [ -f "$1$path" ] || [ -L "$1$path" ]; then exists "$2$path" || lines "${path#/}"; fi
    done | (cd "$1/" && each cp "$3" --parents -t "$2")
}

# The engine finds some mistakes only when it starts the containers. So a Compose project is stored with a recipe that
# undoes it: the current recipe, with the files that will be replaced.
keep_previous() { # FOLDER
    [ -e "$1/compose" ] && read_line "$recipe/name" && [ "$line" = compose ] && [ ! -e "$recipe/unfinished" ] || return 0
    cp -R "$recipe" "$1/previous"
    rm -rf "$1/previous/files" "$1/previous/failed"
    touch "$1/previous/unfinished"
    last_manifest >"$1/previous/manifest"
    ! has_changes adopt || changed adopt | sed 's/^/u - - /' >>"$1/previous/manifest"
    save_files '' "$1/previous/files" -al 2>/dev/null || save_files '' "$1/previous/files" -a # as link_or_copy does
}

revert() {
    [ -d "$recipe/previous" ] || die "The recipe's setup failed; the lines above say why."
    echo "The setup failed, so the app goes back to its earlier files"
    mv "$recipe/previous" "$state/next"
    set_up
    echo "The app runs with its earlier files. The lines above say why the new ones failed." >&2
    exit 90 # REVERTED in up_guest.c
}

install_runner() { # FILE
    action=start
    cmp -s "$1" $program || { action=restart && write $program 755 <"$1"; }
    if [ -d /etc/apt/apt.conf.d ]; then
        printf '%s\n' '// ppn update installs the updates, and takes a snapshot first.' 'APT::Periodic::Enable "0";' |
            write /etc/apt/apt.conf.d/99ppn-app 644
    fi
    if has_systemd; then
        printf '%s\n' '[Unit]' 'Description=Tell PPN whether the app answers' '[Service]' "ExecStart=$program watch" \
            Restart=always RestartSec=5 '[Install]' WantedBy=multi-user.target | write /etc/systemd/system/ppn-app.service 644
        systemctl --quiet enable ppn-app
        systemctl --no-block $action ppn-app
    elif ! is_locked watch; then
        setsid sh $program watch </dev/null >/dev/null 2>&1 &
    fi
}

# Once the folder is named "next", the setup continues even after a reboot.
store_recipe() { # FOLDER
    [ ! -e "$state/incoming" ] || rm -rf "$state/incoming"
    [ -e "$1/domain" ] || text_of "$recipe/domain" >"$1/domain"
    touch "$1/unfinished"
    mv "$1" "$state/incoming"
    sync
    mv "$state/incoming" "$state/next"
    sync
}

take_next_recipe() {
    [ -d "$state/next" ] || return 0
    rm -rf "$recipe"
    mv "$state/next" "$recipe"
}

# Each step can be repeated.
set_up() {
    take_next_recipe
    trap 'touch "$recipe/failed"' EXIT
    store_settings
    rm -f "$state/people"
    # shellcheck disable=SC2046 # one name a line
    [ ! -s "$recipe/packages" ] || install_packages $(text_of "$recipe/packages")
    write_files
    wants_proxy || stop_proxy
    sync # a secret must outlast whatever the script does with it
    echo "Running the recipe's setup"
    run_script setup || revert
    [ ! -d "$recipe/previous" ] || { mv "$recipe/previous" "$recipe/obsolete" && rm -r "$recipe/obsolete"; }
    install_proxy
    [ ! -e "$state/proxy" ] || refresh_domains
    refresh_proxy
    refresh_counters
    refresh_people
    sync
    rm "$recipe/unfinished"
    rm -f /run/ppn-app.grown # the recipe's grow script does not run during a setup
    sync
    wait_for_app
    trap - EXIT
}

preflight() { # FOLDER
    [ ! -d "$1/scripts" ] || chmod -R 700 "$1/scripts"
    (export PPN_FILES="$1/files" && run_script_of "$1" preflight)
}

job_apply() { # FOLDER
    sent=$1
    trap 'rm -rf "$sent"' EXIT
    take_next_recipe
    find_changes "$1"
    if [ -d "$recipe" ] && ! has_changes write && [ -z "$(plan "$1")" ] && check >/dev/null 2>&1; then
        refresh_proxy
        refresh_people
        return
    fi
    need_files "$1"
    validate "$1"
    sh "$1/ppn-app" grow >/dev/null 2>&1 || : # the disk may have been enlarged for this setup
    preflight "$1" || die "Nothing was changed."
    keep_previous "$1"
    install_runner "$1/ppn-app"
    copy_data "$1"
    store_recipe "$1"
    set_up
}

job_resume() { ! is_interrupted || set_up; }

job_fetch() { touch /run/ppn-app.fetched && run_script fetch timeout 3600; }

# A user in the VM may ask for the update without a fetch. Fetch here in that case, or the app itself
# would not be updated.
job_update() {
    [ -e /run/ppn-app.fetched ] || job_fetch || echo "The newest version of the app could not be downloaded."
    rm -f /run/ppn-app.fetched
    upgrade_packages
    run_script update || die "The recipe's update failed; the lines above say why."
    sync
}

take_locks() { ! is_locked restore && try_lock job; }
is_booting() { has_systemd && case $(systemctl is-system-running) in initializing | starting) ;; *) false ;; esac; }

job() { # apply|resume|fetch|update [FOLDER]
    if [ "$1" = resume ]; then
        # It never waits for another job; resume_setup does that. It holds no lock during the boot, so that ppn up can
        # repair a guest whose boot does not end.
        while is_interrupted && ! is_locked job && is_booting; do sleep 1; done
        ! is_booting && take_locks || exit $busy
    elif ! take_locks; then
        echo "Waiting for the work that is already running in the VM"
        until take_locks; do sleep 1; done
    fi
    keep_route
    "job_$1" "${2-}"
}

# The job has a session of its own and writes to a file, so it continues when the caller's connection ends.
run_detached() { # RUNNER JOB [FOLDER]
    make_folder $state
    chmod 700 $state
    log=$(mktemp "$state/log.XXXXXX")
    exec 3<"$log"
    exec 4>>"$log"
    mv "$log" "$state/log"
    setsid sh "$1" job "$2" "${3-}" </dev/null >&4 2>&1 3<&- 4>&- &
    while is_child $!; do
        cat <&3
        sleep 1
    done
    cat <&3
    wait $!
}

# The job gets a folder of its own, because the caller removes this one when its connection ends.
apply() { # FOLDER [--move]
    need_recipe "$1"
    folder=$(scratch)
    make_folder "$folder"
    copy=$(mktemp -d -p "$folder")
    if [ "${2-}" = --move ]; then mv "$1"/* "$copy"; else cp -R "$1/." "$copy"; fi
    run_detached "$copy/ppn-app" apply "$copy"
}

[ "$(id -u)" = 0 ] || die "Run this as root."
case ${1-}:$# in
plan:2) show_plan "$2" ;;
compare:2) show_plan "$2"; show_needs ;;
apply:[23] | identify:2 | check:1 | watch:1 | refresh:2 | job:[23]) "$@" ;;
status:1 | action:[23] | restore:[12] | download:1 | grow:1) "$@" ;;
counters:1) await_counters ;;
data:1) text_of "$recipe/data-folder" && echo ;;
fetch:1 | update:1) run_detached $program "$1" ;;
install:*) shift && install_packages "$@" ;;
secret:1) new_secret ;;
settings:1) names_in "$state/settings" | sed '/\.ppn-new$/d' ;;
logins:1) text_of "$state/logins" ;;
*) die "usage: ppn-app check|counters|fetch|update|logins|settings|secret|status|data|grow|restore|download|watch," \
    "ppn-app action NAME [PERSON], ppn-app install PACKAGE..., ppn-app plan|apply FOLDER" ;;
esac
