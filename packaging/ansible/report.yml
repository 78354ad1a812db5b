---
# Writes report.txt beside the inventory: versions, status and the last log lines of the wallet and of each machine that answers.

- name: Check the inventory
  ansible.builtin.import_playbook: check.yml

- name: Write a report
  hosts: validators:spare:nodes:gateways
  gather_facts: false
  tasks:
    - name: Ask each machine
      ansible.builtin.command:
        cmd: sh -s
        stdin: "{{ lookup('file', 'report.sh') }}"
      become: true
      register: answer
      changed_when: false
      failed_when: false
      ignore_unreachable: true

    - name: Ask the wallet
      ansible.builtin.shell: |
        exec 2>&1
        dpkg-query -W dsdn ansible-core
        cat {{ (wallet_home + '/playbook/log') | quote }}
        timeout 120 dsdn network status
      delegate_to: localhost
      run_once: true # noqa: run-once[task]
      register: wallet
      changed_when: false
      failed_when: false

    - name: Write report.txt
      ansible.builtin.template:
        src: report.txt.j2
        dest: "{{ inventory_dir }}/report.txt"
        mode: "0600"
      delegate_to: localhost
      run_once: true # noqa: run-once[task]
