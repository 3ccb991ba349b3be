- hosts: localhost
  gather_facts: false
  vars:
    wanted:
      by-ansible: {image: halting, memory: 32M, disk: 128M, allow_emulation: true, replica: false, tags: [made-by-ansible]}
      web: {tags: [role=web]}
  tasks:
    - {ppn.pool.apply: {vms: "{{ wanted }}"}, check_mode: true, register: checked}
    - {ppn.pool.apply: {vms: "{{ wanted }}"}, register: first}
    - {ppn.pool.apply: {vms: "{{ wanted }}"}, register: second}
    - {ppn.pool.apply: {vms: {web: {memroy: 1G}}}, register: misspelt, ignore_errors: true}
    - ppn.pool.apply: {vms: "{{ item }}"}
      loop:
        - web: {ports: [22:22]}
        - web: {mac: 52:54:00:12:34:56}
        - web: {labels: {ssd: yes}}
        - web: {group: on}
        - web: {labels: {no: way}}
        - 010: {}
      register: unquoted
      ignore_errors: true
    - meta: refresh_inventory
    - assert:
        that:
          - checked is changed and first is changed and second is not changed
          - checked.vms == first.vms
          - misspelt is failed and "memroy" in misspelt.msg
          - unquoted.results | selectattr("msg", "search", "quotes") | length == 6
          - groups.tag_made_by_ansible == ["by-ansible"]
          - ("web" in groups.image_tiny)
          - hostvars["by-ansible"].ppn_memory_bytes == 33554432

- import_playbook: hostname.yml
