---
# Runs a Celestia light node on each validator's host, waits until it has synced, and shows the accounts to fund.  pilot.yml begins with this.

- name: Look at the machines
  hosts: validators:spare:nodes:gateways
  gather_facts: false
  any_errors_fatal: true
  become: true
  tasks:
    - name: Check the inventory and the machines
      ansible.builtin.import_tasks: tasks/survey.yml

- name: Start new Celestia nodes
  hosts: validators:spare
  gather_facts: false
  any_errors_fatal: true
  become: true
  tasks:
    - name: Install celestia-node
      ansible.builtin.include_tasks: tasks/celestia.yml
      when: machine.stamps['dsdn-celestia'] is none

- name: Update one Celestia node at a time
  hosts: spare:validators
  gather_facts: false
  serial: 1
  become: true
  tasks:
    - name: Update celestia-node
      ansible.builtin.include_tasks: tasks/celestia.yml
      when: machine.stamps['dsdn-celestia'] not in [none, celestia_stamp]

    - name: Wait for the light node to sync; after its first start, each RETRYING stands for five minutes
      ansible.builtin.command:
        cmd: python3 - {{ patience_s }}
        stdin: "{{ lookup('file', 'celestia_account.py') }}"
      register: celestia
      until: celestia.rc != 6
      retries: 144
      delay: 1
      changed_when: false
      when: not is_forced

- name: Show the Celestia accounts
  hosts: validators:spare
  gather_facts: false
  tasks:
    - name: Show the account
      ansible.builtin.debug:
        msg: "{{ account.address }} on {{ account.chain }} has {{ account.utia / 1000000 }} TIA"
      when: not is_forced
