# SPDX-License-Identifier: ISC
# shellcheck shell=bash disable=SC2154 # lab.sh and device.sh set the variables
# The collection in dist/ansible, in the lab of tests/system/network/automation.

# Ansible refuses to start without UTF-8, and with a non-blocking output.
playbook() { # DEVICE ARGUMENT...
    from_device "$1" env LC_ALL=C.UTF-8 ANSIBLE_TIMEOUT=120 ANSIBLE_PIPELINING=true \
        ANSIBLE_INVENTORY_ANY_UNPARSED_IS_FAILED=true ansible-playbook -i ppn.yml "${@:2}" </dev/null 2>&1 | cat
}

ansible_manages_the_pool() {
    local collections=$home/.ansible/collections/ansible_collections
    mkdir -p "$collections/ppn"
    cp -r "$root/dist/ansible" "$collections/ppn/pool"
    cp "$root"/tests/support/ansible/*.yml "$home"
    chown -R --reference="$home" "$home/.ansible" "$home"/*.yml

    say "Ansible creates a VM from a device, finds VMs by their tags, and logs in"
    must_print '^web +: ok=[1-9].*failed=0' playbook pc operate.yml --diff
    output_must_match '^\+tag: made-by-ansible$'
    lacks WARNING <<<"$said" || fail "Ansible warns: $said"
    vm_is n1 by-ansible running >/dev/null || fail "Ansible's VM does not run"

    say "no name of a VM leads Ansible to another host"
    must_succeed on n1 ppn rename web n2
    must_print '^n2.n2.ppn +: ok=1 .*failed=0' playbook pc hostname.yml
    must_succeed on n1 ppn rename n2 web
    must_succeed from_device pc python3 -c "$(<"$root/tests/system/network/lib/ansible_names.py")"

    say "on a read-only device, Ansible can check but not change"
    must_print '^localhost +: ok=[1-9].*failed=0' playbook monitor inspect.yml
    must_print '^by-ansible$' on n1 ppn ls --quiet --tag made-by-ansible
}
