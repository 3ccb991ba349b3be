# SPDX-License-Identifier: ISC
# shellcheck shell=bash
# Run by tools/bench: the time from a node's start after a power cut until its VM runs, with the key from a helper.
# shellcheck source=tests/lib/lab.sh
. tests/lib/lab.sh
# shellcheck source=tests/lib/sealing.sh
. tests/lib/sealing.sh

runs=3 promised_ms=1000

starts() { grep -c "event=vm name=$1 state=running" "/run/ppn-lab/$LAB/nodes/n2/log"; } # VM
start_ms() {                                                                            # VM
    local before began end=$((SECONDS + 90))
    on n2 ppn start "$1" >/dev/null && within 60 vm_is n2 "$1" running >/dev/null || fail "ppn start $1"
    lab off n2 2>/dev/null
    measure_boot n2
    before=$(starts "$1")
    began=$(date +%s%3N)
    lab start n2 >/dev/null &
    while [ "$(starts "$1")" = "$before" ]; do
        [ $SECONDS -lt $end ] || fail "$1 does not start"
        sleep 0.02
    done
    ms=$(($(date +%s%3N) - began))
    wait $!
    on n2 ppn kill "$1" >/dev/null && within 30 vm_is n2 "$1" stopped
}
median() { printf '%s\n' "$@" | sort -n | sed -n "$((($# + 1) / 2))p"; }

up 2 --kvm none >/dev/null
halting_image n1 >/dev/null
encryption_on n1 --new-recovery-phrase
boots_os n2
seal n2
sees_sealing n2 n2 sealed
for vm in encrypted:--encrypt sealed:--isolation=sealed; do
    on n2 ppn run tiny --memory 64M --disk 128M --allow-emulation --node n2 --no-replica --name "${vm%:*}" "${vm#*:}" >/dev/null 2>&1 ||
        fail "ppn run ${vm#*:}"
    on n2 ppn kill "${vm%:*}" >/dev/null && within 30 vm_is n2 "${vm%:*}" stopped
done
encrypted=() sealed=()
for _ in $(seq $runs); do
    start_ms encrypted
    encrypted+=("$ms")
    start_ms sealed
    sealed+=("$ms")
done
encrypted_ms=$(median "${encrypted[@]}") sealed_ms=$(median "${sealed[@]}")
echo "after a power cut: encrypted $encrypted_ms ms (${encrypted[*]}), sealed $sealed_ms ms (${sealed[*]})"
echo "promised: at most $promised_ms ms longer"
printf '{"schema":1,"bench":"sealing","encrypted_ms":%d,"sealed_ms":%d}\n' "$encrypted_ms" "$sealed_ms"
[ $((sealed_ms - encrypted_ms)) -le $promised_ms ]
