---
# Restarts a machine that serves the network.  Four validators can lose only one, so a host waits for all the others first.

- name: Wait until the other hosts are ready
  ansible.builtin.import_tasks: ready.yml
  vars:
    asked: "{{ validator_hosts | difference([inventory_hostname]) if role == 'host' else [] }}"

- name: Install and restart
  ansible.builtin.import_tasks: service.yml
