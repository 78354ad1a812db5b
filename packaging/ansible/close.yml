---
# Ends the network on the machines of an inventory, so that pilot.yml can open a new one there (docs/guide/pilot.md#if-mocha-is-reset).
# It deletes no data of DSDN: each service's folder gets another name.  The light nodes keep their accounts.

- name: Check the inventory, and look at the machines
  ansible.builtin.import_playbook: survey.yml

- name: Close the network
  hosts: gateways:nodes:spare:validators
  gather_facts: false
  any_errors_fatal: true
  become: true
  tasks:
    - name: Check that this is meant, and that no machine would keep the network
      ansible.builtin.assert:
        that: settings.close == settings.network and skipped_nodes | length == 0
        fail_msg: >-
          Nothing was changed.
          {{ 'Remove these from the inventory, or bring them back: ' + skipped_nodes | join(', ') if skipped_nodes
             else 'This ends the network for all its users. To go on, add -e dsdn_close=' + settings.network }}
        quiet: true
      run_once: true # noqa: run-once[task]

    - name: Stop the services, and put their data aside
      ansible.builtin.command:
        cmd: sh -s {{ role }}
        stdin: "{{ lookup('file', 'close.sh') }}"
      register: closed
      changed_when: true

    - name: Say where the data is
      ansible.builtin.debug:
        msg: "{{ closed.stdout }}"
