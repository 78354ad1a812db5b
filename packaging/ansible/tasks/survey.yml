---
# Sets `sums`, `is_opening` and, for each machine, `machine` (files/survey.sh).

- name: Check the inventory
  run_once: true # noqa: run-once[task]
  ansible.builtin.assert:
    that: item.holds
    fail_msg: "{{ item.otherwise }}"
    quiet: true
  loop_control:
    label: "{{ item.name }}"
  loop:
    - name: machines
      holds: "{{ groups.validators | length >= 4 and groups.gateways | length > 0 and machines | unique == machines }}"
      otherwise: The inventory needs at least four validators and a gateway, and each machine may be in only one group.
    - name: examples
      holds: "{{ 'example.org' not in [machines, dsdn_alert_receiver] | to_json }}"
      otherwise: Replace each example.org in the inventory, also those of dsdn_alert_receiver.
    - name: founders
      holds: "{{ dsdn_founders | default([]) | unique | length >= 3 and dsdn_founders | reject('match', '[-\\w:]{43,}$') | list == [] }}"
      otherwise: dsdn_founders needs the public keys of at least three founders, each as `dsdn key founder.key` prints it.
    - name: package
      holds: "{{ packages | length == 1 }}"
      otherwise: "{{ inventory_dir }} must have exactly one dsdn_*.deb, and has {{ packages | length }}."
    - name: celestia-node
      holds: "{{ celestia_archives | length == 1 }}"
      otherwise: "{{ inventory_dir }} must have exactly one celestia-node_*.tar.gz, and has {{ celestia_archives | length }}."
    - name: limit
      holds: "{{ ansible_limit is not defined }}"
      otherwise: The playbook must see every machine, so it takes no --limit.  Remove a lost machine from the inventory instead.
    - name: check mode
      holds: "{{ not ansible_check_mode }}"
      otherwise: The playbook has no check mode, because later steps need the results of earlier ones.

- name: Hash the package and the archive
  ansible.builtin.command:
    argv: [sha256sum, --zero, "{{ packages[0] }}", "{{ celestia_archives[0] }}"]
  delegate_to: localhost
  become: false
  run_once: true # noqa: run-once[task]
  register: hashed
  changed_when: false

- name: Install Python where it is missing, and look at the machine
  ansible.builtin.raw: "sh -c {{ lookup('file', 'survey.sh') | quote }} survey {{ service }} {{ groups.gateways[0] | quote }}"
  register: survey
  changed_when: "'installed Python' in survey.stdout"

- name: Note what was found
  ansible.builtin.set_fact:
    machine: "{{ survey.stdout_lines | select('match', '{') | last | from_json }}"
    sums:
      package: "{{ hashed.stdout[:64] }}"
      celestia: "{{ hashed.stdout.split('\0')[1][:64] }}"
    is_opening: >-
      {{ (wallet_home + '/genesis.json') is not exists
         or groups.validators | map('extract', hostvars, 'invitation_file') | reject('exists') | list == [] }}
