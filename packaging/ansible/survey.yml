---
# Sets `sums`, `is_opening` and, for each machine, `machine` (files/survey.sh).
#
# A storage node that fails here is left out of all later plays, and pilot.yml names it at its end.  Any other machine ends the run.

- name: Check the inventory
  ansible.builtin.import_playbook: check.yml

- name: Check the folder
  hosts: localhost
  gather_facts: false
  become: false
  tasks:
    - name: Count the packages and the archives
      ansible.builtin.assert:
        that: hostvars[first].packages | length == 1 and hostvars[first].celestia_archives | length == 1
        fail_msg: >-
          {{ hostvars[first].inventory_dir }} must have exactly one dsdn_*.deb and one celestia-node_*.tar.gz.
          It has {{ hostvars[first].packages | length }} and {{ hostvars[first].celestia_archives | length }}.
        quiet: true
      vars:
        first: "{{ groups.validators[0] }}"

- name: Look at the machines
  hosts: validators:spare:gateways:nodes
  gather_facts: false
  become: true
  tasks:
    - name: Hash the package and the archive
      ansible.builtin.command:
        argv: [sha256sum, --zero, "{{ packages[0] }}", "{{ celestia_archives[0] }}"]
      delegate_to: localhost
      become: false
      run_once: true # noqa: run-once[task]
      register: hashed
      changed_when: false

    - name: Install Python where it is missing, and look at the machine
      ansible.builtin.raw: "sh -c {{ script | quote }} survey {{ service }} {{ groups.gateways[0] | quote }}"
      vars:
        script: |
          {{ lookup('file', 'apt.sh') }}
          {{ lookup('file', 'survey.sh') }}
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

- name: Check that the hosts and gateways have answered
  hosts: localhost
  gather_facts: false
  become: false
  tasks:
    - name: Stop without one of them
      ansible.builtin.fail:
        msg: >-
          Nothing was changed, because the playbook could not log in to or look at {{ unsurveyed | difference(skipped_nodes) | join(', ') }}.
          If such a machine is lost for good, remove it from the inventory.
      when: unsurveyed != skipped_nodes
