---
# Checks the inventory and the command line, and touches no machine.  Every playbook begins with this.
#
# Ansible ends with 0 if a play finds no machine, as it does when the inventory cannot be read.  The owner's machine is always there.

- name: Check the inventory
  hosts: "{{ lookup('dsdn', 'owner') }}"
  gather_facts: false
  become: false
  tasks:
    - name: Compare it with the table of settings
      ansible.builtin.fail:
        msg: "{{ query('dsdn', 'faults') }}"
      when: query('dsdn', 'faults') | length > 0
